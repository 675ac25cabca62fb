package servicedir

import "testing"

func TestAnApplicationDoesNotInheritTheMaintenanceOfARemovedFile(t *testing.T) {
	h := newHost(t)
	h.edit("web.hcl", web, true, "web:0[]")
	h.did(h.m.Maintain("web", true, "moves into a container"))
	h.edit("web.hcl", "", true, "")
	h.register("web")
	h.want("web:0[]")
	h.did(h.m.Deregister("web"))
	h.edit("web.hcl", web, true, "web:0[]")
}
