package secretfile

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// Secrets as platforms mount them are accepted, and files that others on the host can read
// are not.
func TestSecretsThatOthersCanReadAreRefused(t *testing.T) {
	for _, tt := range []struct {
		where string
		mode  fs.FileMode
		owner int // 0: this process
		group int
		ro    bool
		acl   []entry
		want  string // in the answer; "" if the file is safe
	}{
		{where: "a file of the user", mode: 0o600, group: 7},
		{where: "Kubernetes secret with fsGroup", mode: 0o440, group: 2000},
		{where: "Kubernetes volume with fsGroup, second start", mode: 0o660, group: 2000},
		{where: "Docker secret", mode: 0o444, ro: true},
		{where: "Compose secret from a file", mode: 0o644, group: 7, ro: true},
		{where: "the same from Windows", mode: 0o777, group: 7, ro: true},
		{where: "systemd credential", mode: 0o400, acl: []entry{{id: 1000}}},
		{where: "access list for root", mode: 0o400, acl: []entry{{id: 0}}},
		{where: "access list for another user", mode: 0o400, acl: []entry{{id: 1000}, {id: 1001}}, want: "user 1001"},
		{where: "access list for another group", mode: 0o400, acl: []entry{{group: true, id: 1000}}, want: "group 1000"},
		{where: "everybody reads", mode: 0o444, want: "mode 0444 lets every user of this host read it (chmod 600"},
		{where: "everybody reads a file for a group", mode: 0o644, owner: 7, group: 2000, want: "read it (chmod o=,"},
		{where: "everybody reads a file of root", mode: 0o644, owner: 7, group: 7, want: "read it (chmod 600,"},
		{where: "everybody writes", mode: 0o666, want: "change it (chmod 600)"},
		{where: "a group of others", mode: 0o640, group: 7, want: "group 7, to which this process does not belong (chmod 600"},
	} {
		a := access{mode: tt.mode, owner: cmp.Or(tt.owner, 1000), group: tt.group, readOnly: tt.ro, acl: tt.acl, user: 1000, groups: []int{100, 2000}}
		if got := a.exposed(); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.where, got, tt.want)
		}
	}
}

// A command run by root, which is in no group of the agent, reads the token that the agent reads.
func TestSecretsOfAnotherServiceThatAllCanRead(t *testing.T) {
	for mode, want := range map[fs.FileMode]string{
		0o600: "", 0o640: "", 0o660: "",
		0o644: "mode 0644 lets every user of this host read it (chmod o=, or mount it read-only)",
		0o662: "mode 0662 lets every user of this host change it (chmod o=)",
	} {
		a := access{mode: mode, group: 7, acl: []entry{{id: 7}}, groups: []int{0}}
		if got := a.exposedToAll(keepGroup); got != want {
			t.Errorf("mode %04o: %q, want %q", mode, got, want)
		}
	}
}

func TestExposedAsksTheFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("modes mean nothing here")
	}
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[fs.FileMode]bool{0o600: false, 0o660: false, 0o644: true} {
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Exposed(f); (got != "") != want || err != nil {
			t.Errorf("mode %04o: %q, %v", mode, got, err)
		}
		f.Close()
	}
}
