package core

import (
	"slices"
	"testing"
	"time"
)

func TestAnIdleNodeKeepsNoCopiesOfItsMembers(t *testing.T) {
	c := newThrong(t, 4)
	m := c.machines[0]
	live := m.roster.Live()
	hash, members, _ := m.electorate.Set()
	for range 300 {
		c.settle(100 * time.Millisecond)
	}
	if m.roster.live != nil || m.electorate.members != nil || m.electorate.present != nil {
		t.Error("a list is kept")
	}
	hashAgain, membersAgain, _ := m.electorate.Set()
	if hashAgain != hash || !slices.Equal(membersAgain, members) || !slices.Equal(m.roster.Live(), live) {
		t.Error("the lists differ when they are made again")
	}
}
