package compat

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	rollNodes           = 5
	gossipPort, webPort = "27946", "29093"
	patience            = 2 * time.Minute
	writePause          = 100 * time.Millisecond
)

// program is something that runs on memberlist, and can be rolled.
type program struct {
	// args returns the arguments of a node.
	args func(n settings) []string
	// write returns the path and the body of a request that makes a write.
	write func(number int) (path, body string)
	// members, leaves and writes are the names of these counts in /metrics.
	members, leaves, writes string
	// stable, if set, is called whenever all nodes list each other.
	stable func(c *cluster)
}

// settings are what the arguments of a node say.
type settings struct {
	ip, dir  string
	seeds    []string
	pushPull string // the interval of state exchanges
}

// pushPull is the interval of state exchanges in a roll. A node that restarts misses the writes during its join, also on
// memberlist, and each exchange may pick a member that lacks them, too. So the wait for all writes must span many exchanges.
const pushPull = "5s"

// release is a build of a program with its setting.
type release struct {
	binary   string
	env      []string
	protocol string // that a cluster of it logs; empty if it logs none
}

// cluster is five processes on addresses of the loopback interface.
type cluster struct {
	*testing.T
	program
	network  string // the first three bytes of the addresses
	dir      string
	pushPull string

	mu      sync.Mutex // held during a write, and while a node is taken out
	nodes   [rollNodes]*node
	written int
}

type node struct {
	ip, log string
	cmd     *exec.Cmd
	stops   int // of other nodes, since this one has started
}

func newCluster(t *testing.T, p program, pushPull string) *cluster {
	return &cluster{T: t, program: p, network: fmt.Sprintf("127.%d.%d.", 100+rand.IntN(100), rand.IntN(256)), dir: t.TempDir(), pushPull: pushPull}
}

// gossipAcross shows that gossip alone carries writes between two releases, in both directions: no states are
// exchanged after the joins. Gossip misses a node with a few writes in a hundred, and broken gossip with all of them.
// So each node must get more than half of the writes of the other release.
func gossipAcross(t *testing.T, p program, releases [2]release) {
	t.Helper()
	const writes = 30               // by each release
	c := newCluster(t, p, "10000h") // Alertmanager cannot turn them off
	var earlier []int               // each node joins all of them, since gossip may also miss a node with a new member
	for i := range rollNodes {
		c.start(i, releases[i%2], earlier...)
		earlier = append(earlier, i)
	}
	c.await("all members", func(n *node) bool { return c.count(n, c.members) == rollNodes })
	for writer := range releases {
		for range writes {
			c.writeTo(c.nodes[writer])
			<-time.After(writePause)
		}
		c.await("gossip from "+c.nodes[writer].ip, func(n *node) bool { return c.count(n, c.writes) > c.written-writes/2 })
	}
}

// roll starts a cluster of the first release, and replaces its nodes one at a time by each further
// one, under steady writes. No write may be lost, and no node may see more leaves than there were.
func roll(t *testing.T, p program, releases ...release) {
	t.Helper()
	c := newCluster(t, p, pushPull)
	c.start(0, releases[0])
	for i := 1; i < rollNodes; i++ {
		c.start(i, releases[0], 0)
	}
	for _, r := range releases[1:] {
		stop := c.keepWriting()
		for i := range rollNodes {
			c.settle()
			c.stop(i)
			c.start(i, r, (i+1)%rollNodes)
		}
		c.settle()
		stop()
		c.await("all writes", func(n *node) bool { return c.count(n, c.writes) == c.written })
		c.await("the protocol "+r.protocol, func(n *node) bool { return r.protocol == "" || c.protocol(n) == r.protocol })
	}
	t.Logf("%d restarts, %d writes", rollNodes*(len(releases)-1), c.written)
}

func (c *cluster) start(i int, r release, seeds ...int) {
	n, dir := &node{ip: fmt.Sprint(c.network, i+1)}, filepath.Join(c.dir, strconv.Itoa(i))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		c.Fatal(err)
	}
	log, err := os.CreateTemp(dir, "log")
	if err != nil {
		c.Fatal(err)
	}
	defer log.Close()
	s := settings{ip: n.ip, dir: dir, pushPull: c.pushPull}
	for _, seed := range seeds {
		s.seeds = append(s.seeds, c.nodes[seed].ip+":"+gossipPort)
	}
	n.log, n.cmd = log.Name(), exec.CommandContext(c.Context(), r.binary, c.args(s)...)
	n.cmd.Env, n.cmd.Stderr = append(os.Environ(), r.env...), log
	if err := n.cmd.Start(); err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() {
		n.cmd.Wait() //nolint:errcheck // the end of the test has killed it, if it still ran
		if text := read(c.T, n.log); c.Failed() {
			c.Logf("%s, %s:\n%s", n.ip, filepath.Base(r.binary), text[max(0, len(text)-3000):])
		}
	})
	c.until("the start of "+n.ip, func() bool { return c.count(n, c.members) > 0 })
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[i] = n
}

// stop ends a node gracefully, and waits until the others have noticed.
func (c *cluster) stop(i int) {
	c.mu.Lock()
	n := c.nodes[i]
	c.nodes[i] = nil
	c.mu.Unlock()
	if err := cmp.Or(n.cmd.Process.Signal(syscall.SIGTERM), n.cmd.Wait()); err != nil {
		c.Fatalf("stop %s: %v", n.ip, err)
	}
	c.await("the leave of "+n.ip, func(other *node) bool { return c.count(other, c.members) < rollNodes })
	for _, other := range c.nodes {
		if other != nil {
			other.stops++
		}
	}
}

// settle waits until all nodes list each other, and checks that none has lost a healthy member.
func (c *cluster) settle() {
	c.await("all members", func(n *node) bool { return c.count(n, c.members) == rollNodes })
	if c.stable != nil {
		c.stable(c)
	}
	for _, n := range c.nodes {
		if leaves := c.count(n, c.leaves); leaves > n.stops {
			c.Fatalf("%s has seen %d leaves, and there were %d", n.ip, leaves, n.stops)
		}
	}
}

// keepWriting writes to the running nodes in turn, until stop is called.
func (c *cluster) keepWriting() (stop func()) {
	done := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for turn := 0; ; turn++ {
			select {
			case <-time.After(writePause):
			case <-done:
				return
			case <-c.Context().Done():
				return
			}
			c.mu.Lock()
			if n := c.nodes[turn%rollNodes]; n != nil {
				c.writeTo(n)
			}
			c.mu.Unlock()
		}
	})
	c.Cleanup(writer.Wait)
	return func() {
		close(done)
		writer.Wait()
	}
}

func (c *cluster) writeTo(n *node) {
	path, body := c.write(c.written)
	if _, err := c.request(n, http.MethodPost, path, body); err != nil && c.Context().Err() == nil {
		c.Errorf("write to %s: %v", n.ip, err)
	}
	c.written++
}

func (c *cluster) request(n *node, method, path, body string) (string, error) {
	request, err := http.NewRequestWithContext(c.Context(), method, "http://"+n.ip+":"+webPort+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}).Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return string(text), err
}

// count returns a metric of a node, or -1 if it does not answer.
func (c *cluster) count(n *node, name string) int {
	text, err := c.request(n, http.MethodGet, "/metrics", "")
	_, rest, _ := strings.Cut(text, "\n"+name+" ")
	var count int
	if _, scanErr := fmt.Sscan(rest, &count); err != nil || scanErr != nil {
		return -1
	}
	return count
}

var protocolLine = regexp.MustCompile(`(?s).*\bprotocol=(hearsay|memberlist)`)

// protocol returns the one that the log of a node has named last.
func (c *cluster) protocol(n *node) string {
	if found := protocolLine.FindStringSubmatch(read(c.T, n.log)); found != nil {
		return found[1]
	}
	return ""
}

// await waits until something holds for each running node.
func (c *cluster) await(what string, holds func(*node) bool) {
	c.Helper()
	for _, n := range c.nodes {
		if n != nil {
			c.until(what+" at "+n.ip, func() bool { return holds(n) })
		}
	}
}

func (c *cluster) until(what string, done func() bool) {
	c.Helper()
	for start := time.Now(); !done(); <-time.After(100 * time.Millisecond) {
		if time.Since(start) > patience {
			c.Fatalf("waited in vain for %s", what)
		}
	}
}

// built returns a binary that tools/onhearsay has built with some arguments.
func built(t *testing.T, name string, before []string, target string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), name)
	onHearsay(t, append(before, "build", "-ldflags=-w", "-o", binary, target)...)
	return binary
}

// ourReleases returns a binary on compat/memberlist with memberlist's protocol on and off.
func ourReleases(binary string) (on, off release) {
	return release{binary, nil, "hearsay"}, release{binary, []string{"HEARSAY_MEMBERLIST_LEGACY=off"}, "hearsay"}
}

func writeWord(number int) (path, body string) { return fmt.Sprint("/words/word", number), "" }

func store(secure bool) program {
	return program{
		args: func(n settings) []string {
			return []string{
				"-ip=" + n.ip, "-port=" + gossipPort, "-web=" + n.ip + ":" + webPort, "-seeds=" + strings.Join(n.seeds, " "),
				"-push-pull=" + n.pushPull, fmt.Sprint("-secure=", secure),
			}
		},
		write: writeWord, members: "members", leaves: "leaves", writes: "writes",
	}
}

func TestAClusterRollsFromTheLastReleaseAndBack(t *testing.T) {
	t.Parallel()
	source, dir := module(t, "testdata/store/*.go"), t.TempDir()
	last := release{binary: filepath.Join(t.TempDir(), "last"), protocol: "hearsay"}
	command(t, ".", "../release", dir)
	command(t, ".", filepath.Join(dir, "tools/onhearsay"), source, "build", "-ldflags=-w", "-o", last.binary, ".")
	on, _ := ourReleases(built(t, "hearsay", []string{source}, "."))
	toAll := release{on.binary, []string{"HEARSAY_MEMBERLIST_BROADCAST=all"}, "hearsay"}
	roll(t, store(true), last, on, toAll, last)
}

func TestAClusterRollsFromMemberlistAndBack(t *testing.T) {
	needsLong(t)
	t.Parallel()
	source := module(t, "testdata/store/*.go")
	on, off := ourReleases(built(t, "hearsay", []string{source}, "."))
	original := release{binary: built(t, "memberlist", []string{"--on", "itself", source}, ".")}
	fork := release{binary: built(t, "fork", []string{"--on", originals["fork"], source}, ".")}
	var rolls sync.WaitGroup
	defer rolls.Wait()
	for name, c := range map[string]struct {
		secure   bool
		releases []release
	}{
		"v0.7.0":            {false, []release{original, on, original, on, off}},
		"v0.7.0 with a key": {true, []release{original, on, original, on, off}},
		"the fork":          {true, []release{fork, on, fork}},
	} {
		// They mostly wait, so they do not take turns for the CPUs as parallel tests would.
		rolls.Go(func() { t.Run(name, func(t *testing.T) { roll(t, store(c.secure), c.releases...) }) })
	}
}
