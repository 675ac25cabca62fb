package main

import (
	"net/http"
	"strings"
	"testing"
)

func TestOnlyReadyWaitsForMaps(t *testing.T) {
	const (
		alone   = `{"not_ready": "no seed"}`
		last    = `{"not_ready": "a map", "unsettled_maps": [{"name": "m"}]}`
		rolling = `{"not_ready": "a map", "unsettled_maps": [{"name": "m"}, {"name": "n", "served_elsewhere": true}]}`
	)
	for flags, want := range map[string][3]int{
		"":                      {exitDone, exitDone, exitDone},
		"--current":             {exitFailed, exitDone, exitDone},
		"--ready":               {exitFailed, exitFailed, exitFailed},
		"--ready --unless-last": {exitFailed, exitDone, exitFailed},
	} {
		for i, info := range []string{alone, last, rolling} {
			if code, _, stderr := runAt(t, responding(http.StatusOK, info), strings.Fields("info "+flags)...); code != want[i] {
				t.Errorf("%q with %s: exit code %d, %q", flags, info, code, stderr)
			}
		}
	}
}
