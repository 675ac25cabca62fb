package memberlist

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestJoinReturnsWhenBothSidesKnowEachOther(t *testing.T) {
	a, b := start(t, "a"), start(t, "b/with:signs é")
	b.join(a)
	for _, p := range []*program{a, b} {
		var names []string
		for _, n := range p.list.Members() {
			names = append(names, n.Name+" "+string(n.Meta))
		}
		if want := []string{"a meta of a", "b/with:signs é meta of b/with:signs é"}; !slices.Equal(names, want) {
			t.Errorf("%s sees %q, want %q", p.name, names, want)
		}
	}
}

func TestTheNodeItselfIsTheFirstEvent(t *testing.T) {
	a := start(t, "a")
	if want := []string{"join a meta of a"}; !slices.Equal(a.events, want) {
		t.Errorf("after Create the events are %q, want %q", a.events, want)
	}
}

func TestUpdateNodeTellsNewMetadata(t *testing.T) {
	a, b := start(t, "a"), start(t, "b")
	b.join(a)
	b.note(func() { b.meta = "new" })
	if err := b.list.UpdateNode(time.Minute); err != nil {
		t.Fatal(err)
	}
	if got := string(b.list.LocalNode().Meta); got != "new" {
		t.Errorf("LocalNode has %q", got)
	}
	a.await("update", func() bool { return slices.Contains(a.events, "update b new") })
}

func TestAMemberThatLeavesIsGoneAtOnce(t *testing.T) {
	a, b := start(t, "a"), start(t, "b")
	b.join(a)
	if err := b.list.Leave(time.Minute); err != nil {
		t.Fatal(err)
	}
	a.await("leave", func() bool { return slices.Contains(a.events, "leave b meta of b") })
	if n := a.list.NumMembers(); n != 1 {
		t.Errorf("a has %d members", n)
	}
	if err := b.list.Leave(time.Minute); err != nil {
		t.Errorf("leaving again: %v", err)
	}
}

func TestTheFirstNodeKeepsItsName(t *testing.T) {
	a, b, other := start(t, "a"), start(t, "b"), start(t, "b")
	b.join(a)
	a.await("b", func() bool { return slices.Contains(a.events, "join b meta of b") })
	if _, err := other.list.Join([]string{a.list.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	a.await("conflict", func() bool { return slices.Equal(a.conflict, []string{"b"}) })
	if got, want := a.list.Members()[1].Address(), b.list.LocalNode().Address(); got != want {
		t.Errorf("b is at %s, want %s", got, want)
	}
}

func (p *program) NotifyAlive(n *Node) error {
	if p.refuse == nil {
		return nil
	}
	return p.refuse(n)
}

func TestARefusedNodeLearnsTheReason(t *testing.T) {
	picky := func(c *Config) {
		p := c.Delegate.(*program)
		p.refuse = func(n *Node) error {
			if n.Name == "b" {
				return errors.New("no b here")
			}
			return nil
		}
		c.Alive = p
	}
	a, b := start(t, "a", picky), start(t, "b")
	_, err := b.list.Join([]string{a.list.LocalNode().Address()})
	if err == nil || !strings.Contains(err.Error(), "no b here") {
		t.Errorf("join: %v", err)
	}
	if n := a.list.NumMembers(); n != 1 {
		t.Errorf("a has %d members", n)
	}
}

func TestNodesWithDifferentLabelsOrKeysNeverTalk(t *testing.T) {
	label := func(text string) func(*Config) { return func(c *Config) { c.Label = text } }
	key := func(b byte) func(*Config) {
		return func(c *Config) { c.SecretKey = slices.Repeat([]byte{b}, 16) }
	}
	a := start(t, "a", label("x"), key(1))
	start(t, "same", label("x"), key(1)).join(a)
	for name, adjust := range map[string][]func(*Config){
		"another label": {label("y"), key(1)}, "another key": {label("x"), key(2)}, "no key": {label("x")},
	} {
		p := start(t, name, adjust...)
		if n, err := p.list.Join([]string{a.list.LocalNode().Address()}); n != 0 || err == nil {
			t.Errorf("a node with %s has joined", name)
		} else if name == "no key" && !strings.Contains(err.Error(), "this node has no key") {
			t.Errorf("a node without a key got the wrong error: %v", err)
		}
	}
}

func TestARefusedChangeLeavesAMemberAsItWas(t *testing.T) {
	picky := func(c *Config) {
		p := c.Delegate.(*program)
		p.refuse = func(n *Node) error {
			if string(n.Meta) == "bad" {
				return errors.New("bad metadata")
			}
			return nil
		}
		c.Alive = p
	}
	a, b := start(t, "a", picky), start(t, "b")
	b.join(a)
	for _, meta := range []string{"bad", "good"} {
		b.note(func() { b.meta = meta })
		if err := b.list.UpdateNode(time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	a.await("update", func() bool { return slices.Contains(a.events, "update b good") })
	if want := []string{"join a meta of a", "join b meta of b", "update b good"}; !slices.Equal(a.events, want) {
		t.Errorf("a hears %q, want %q", a.events, want)
	}
}

func (p *program) NotifyMerge([]*Node) error { return errors.New("no merges") }

// Both sides learn the reason, whichever of them refuses, and neither lists the other.
func TestAMergeIsRefusedForBothSides(t *testing.T) {
	closed := func(c *Config) { c.Merge = c.Delegate.(*program) }
	a, b := start(t, "a", closed), start(t, "b")
	for _, join := range [][2]*program{{a, b}, {b, a}} {
		if _, err := join[0].list.Join([]string{join[1].list.LocalNode().Address()}); err == nil || !strings.Contains(err.Error(), "no merges") {
			t.Errorf("%s joins: %v", join[0].name, err)
		}
	}
	if n := a.list.NumMembers(); n != 1 {
		t.Errorf("a has %d members", n)
	}
}

func TestShutdownDoesNotWaitForADelegate(t *testing.T) {
	asked, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	slow := func(c *Config) {
		p := c.Delegate.(*program)
		p.refuse = func(n *Node) error {
			if n.Name == "b" {
				close(asked)
				<-release
			}
			return nil
		}
		c.Alive = p
	}
	a, b := start(t, "a", slow), start(t, "b")
	go b.list.Join([]string{a.list.LocalNode().Address()}) //nolint:errcheck // nobody answers
	<-asked
	if err := a.list.Shutdown(); err != nil {
		t.Error(err)
	}
}

// late is a delegate that is slow to return when b joins.
type late struct {
	*program
	heard, release chan struct{}
}

func (l late) NotifyJoin(n *Node) {
	if n.Name == "b" {
		close(l.heard)
		<-l.release
	}
	l.program.NotifyJoin(n)
}

// Programs read what their delegate has written as soon as the number of members has changed.
func TestAMemberIsListedWhenTheProgramHasHeardOfIt(t *testing.T) {
	l := late{heard: make(chan struct{}), release: make(chan struct{})}
	a := start(t, "a", func(c *Config) {
		l.program = c.Delegate.(*program)
		c.Events = l
	})
	b := start(t, "b")
	joined := make(chan struct{})
	go func() {
		defer close(joined)
		b.join(a)
	}()
	<-l.heard
	if n := a.list.NumMembers(); n != 1 {
		t.Errorf("%d members before the delegate has returned", n)
	}
	close(l.release)
	<-joined
	if n := a.list.NumMembers(); n != 2 || !slices.Contains(a.events, "join b meta of b") {
		t.Errorf("%d members after the join", n)
	}
}
