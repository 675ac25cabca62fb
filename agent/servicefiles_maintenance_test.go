package agent

import (
	"strings"
	"testing"
)

func TestOnlyAReloadEndsTheMaintenanceOfARemovedService(t *testing.T) {
	const web = `service { name = "web" }`
	for whileGone, stays := range map[string]bool{
		"reload": false, "poll reload": false, "restart reload": false, "reload restart": false,
		"poll": true, "restart": true, "poll break reload": true,
	} {
		cfg, write := serviceDir(t)
		cfg.DataDir = t.TempDir()
		write("web.hcl", web)
		a := start(t, cfg)
		if err := a.Catalog().Maintain("web", true, "deployment"); err != nil {
			t.Fatal(err)
		}
		write("web.hcl", "")
		for step := range strings.FieldsSeq(whileGone + " install reload") {
			var err error
			switch step {
			case "reload":
				err = a.Reload(Reload{})
			case "poll":
				err = a.files.update(false)
			case "restart":
				stop(t, a)
				a = start(t, cfg)
			case "break":
				write("web.hcl", "service {")
			case "install":
				write("web.hcl", web)
			}
			if err != nil && !strings.Contains(whileGone, "break") {
				t.Fatal(err)
			}
		}
		want := "web"
		if stays {
			want += " _service_maintenance:web=critical"
		}
		if got := idsOf(a); got != want {
			t.Errorf("after %q: %s, want %s", whileGone, got, want)
		}
		stop(t, a)
	}
}
