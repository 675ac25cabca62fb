package launch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Build builds the program hearsay of a checkout into a file. flags are those of go build.
func Build(ctx context.Context, checkout, file string, flags ...string) error {
	file, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", slices.Concat([]string{"build", "-o", file}, flags, []string{"./cmd/hearsay"})...)
	cmd.Dir = checkout
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s in %s: %w\n%s", cmd, checkout, err, out)
	}
	return nil
}

// Environ returns the environment without the variables that configure hearsay.
func Environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "HEARSAY_") })
}

// CopyRing gives an agent a secret directory of its own, with the ring.key of another directory.
func CopyRing(from, to string) error {
	key, err := os.ReadFile(filepath.Join(from, "ring.key"))
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(to, 0o700), os.WriteFile(filepath.Join(to, "ring.key"), key, 0o600))
}

// Banner is the line that an agent prints when it listens.
type Banner struct {
	Name, ID, Gossip, Cluster string
	HTTP                      string // one address, or several that are separated by commas
}

var banner = regexp.MustCompile(`^node (\S+)  id ([0-9a-f]{32})  gossip (\S+)  http (\S+)  cluster ([0-9a-f]{32})$`)

// ParseBanner reads such a line.
func ParseBanner(line string) (Banner, error) {
	m := banner.FindStringSubmatch(line)
	if m == nil {
		return Banner{}, fmt.Errorf("the agent has printed %q, and not its addresses", line)
	}
	return Banner{Name: m[1], ID: m[2], Gossip: m[3], HTTP: m[4], Cluster: m[5]}, nil
}

// Agent starts an agent and waits until it listens, which may be long before it is ready. It fails if the process
// or ctx ends first, and then leaves no process behind.
func Agent(ctx context.Context, cmd *exec.Cmd) (*Process, Banner, error) {
	p, err := Start(cmd)
	if err != nil {
		return nil, Banner{}, err
	}
	var b Banner
	line, err := p.FirstLine(ctx)
	if err == nil {
		b, err = ParseBanner(line)
	}
	if err != nil {
		p.Kill()
		return nil, Banner{}, err
	}
	return p, b, nil
}
