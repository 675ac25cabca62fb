package locks

import "testing"

func TestOnlyTheHostThatMadeASessionKeepsIt(t *testing.T) {
	here := Host{Boot: "1", NodeID: "a"}
	usual, endless := Session{NodeChecks: []string{nodeHealthCheck}}, Session{}
	checked := Session{TTL: "1h", NodeChecks: []string{"app"}}
	for name, c := range map[string]struct {
		session Session
		madeOn  *Host
		want    bool
	}{
		"a restart":                      {usual, &here, true},
		"a new data directory":           {usual, &Host{Boot: "1"}, true},
		"an unknown boot":                {usual, &Host{NodeID: "a"}, true},
		"a reboot":                       {usual, &Host{Boot: "0", NodeID: "a"}, false},
		"another node ID":                {usual, &Host{Boot: "1", NodeID: "b"}, false},
		"checks after a reboot":          {checked, &Host{Boot: "0"}, true},
		"an endless session":             {endless, &here, false},
		"release 0.8":                    {usual, nil, true},
		"an endless session, but of 0.8": {endless, nil, true},
	} {
		r := sessionRow{leasedSession{Session: c.session}, c.madeOn}
		r.Node = "n"
		if got := r.isKeptBy("n", here); got != c.want || r.isKeptBy("other", here) {
			t.Errorf("%s: got %v, want %v, and only for its own node", name, got, c.want)
		}
	}
}
