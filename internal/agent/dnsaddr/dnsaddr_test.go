package dnsaddr

import "testing"

func TestRecursorsNeedNoPort(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.53": "10.0.0.53:53", "10.0.0.53:5353": "10.0.0.53:5353", "10.0.0.53:": "10.0.0.53:53", "ns.example.com": "ns.example.com:53",
		"2001:db8::53": "[2001:db8::53]:53", "[2001:db8::53]": "[2001:db8::53]:53", "[::1]:5353": "[::1]:5353", "fe80::1%eth0": "[fe80::1%eth0]:53",
		"": "", ":": "", "[::1": "", "a:b:c": "", "10.0.0.0/8": "", "a b": "",
	} {
		if got, err := Recursor(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
}
