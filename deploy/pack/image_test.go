package pack

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTheImageKeepsItsDataOnAVolume(t *testing.T) {
	program := filepath.Join(t.TempDir(), "hearsay")
	if err := os.WriteFile(program, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	image, err := imageOf(Program{Path: program, OS: "linux", Arch: "amd64"}, documents{})
	if err != nil {
		t.Fatal(err)
	}
	file, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	for volume := range file.Config.Volumes {
		if slices.Contains(file.Config.Env, "HEARSAY_DATA="+volume) {
			return
		}
	}
	t.Errorf("the environment is %q, and the volumes are %v", file.Config.Env, file.Config.Volumes)
}
