package swarmcmd

import (
	"regexp"
	"strings"
	"testing"
)

func TestTheCommandThatReplaysAFailureQuotesItsFile(t *testing.T) {
	var out strings.Builder
	r := report{Failures: []failure{{File: "my runs/a.json"}}}
	if err := r.print(&out, false); err != nil || !regexp.MustCompile(`hearsay sim replay ['"].+my runs.a.json['"]\n`).MatchString(out.String()) {
		t.Errorf("%v\n%s", err, &out)
	}
}
