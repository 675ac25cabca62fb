package migrate

import (
	"strings"
	"testing"
)

func TestAListenerOnLoopbackAnswersToTheNameConsul(t *testing.T) {
	for addr, want := range map[string]string{"127.0.0.1:8500": "consul", "[::1]:8500": "consul", "0.0.0.0:8500": ""} {
		s := survey{self: new(self)}
		var out settings
		s.self.DebugConfig.HTTPAddrs = []string{"tcp://" + addr}
		s.listeners(&out, new(folder))
		if got := strings.Join(out.HTTPHosts, ","); got != want {
			t.Errorf("%s: http-hosts is %q, want %q", addr, got, want)
		}
	}
}
