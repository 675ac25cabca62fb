package maps

import (
	"context"
	"errors"
	"io/fs"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard"
)

// addShare gives an agent a share of the map m that is not open. Without an error, its files are still being read.
func (s *Maps) addShare(err error) {
	one := &share{Config: Config{Name: "m"}}
	one.state.Store(&state{err: err})
	s.shares = append(s.shares, one)
}

func TestAnAgentDoesNotLeaveWithFilesThatItHasNotRead(t *testing.T) {
	s := Start(nil, nil)
	s.addShare(nil)
	if err := s.CheckHeirs(); !errors.Is(err, shard.ErrLastCopy) {
		t.Errorf("the check returns %v", err)
	}
	if err := s.Close(); err != nil || s.openCtx.Err() == nil {
		t.Errorf("Close returns %v, and the files are still being read: %t", err, s.openCtx.Err() == nil)
	}
}

func TestOnlyAShareThatHasFailedIsAFault(t *testing.T) {
	for err, want := range map[error]int{
		nil: 0, shard.ErrClosed: 0, context.Canceled: 0, fs.ErrPermission: 1, errors.Join(shard.ErrClosed, shard.ErrTaken): 1,
	} {
		s := Start(nil, nil)
		s.addShare(err)
		if got := s.Faults(); len(got) != want {
			t.Errorf("with the error %v, the faults are %v", err, got)
		}
	}
}

func TestAMapIsUnknownOnlyIfTheAgentHasNoFilesOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Start(hearsaytest.New(t, hearsaytest.Options{Nodes: 1}).Node(0), nil)
		if _, err := s.Lookup("m"); !errors.Is(err, ErrUnknown) || len(s.connected) > 0 {
			t.Errorf("a lookup returns %v, and leaves %d connections", err, len(s.connected))
		}
		s.addShare(fs.ErrPermission)
		if _, err := s.Lookup("m"); !errors.Is(err, shard.ErrUnavailable) || !errors.Is(err, fs.ErrPermission) {
			t.Errorf("beside unreadable files, a lookup returns %v", err)
		}
	})
}
