package shard_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

// backupsPerStory limits the cost, since each backup has all keys.
const backupsPerStory = 3

// storyBackups are the backups that a story takes among its faults.
type storyBackups struct {
	backupDue chan uint64 // a random seed for each
	backups   []takenBackup
}

type takenBackup struct {
	event
	file []byte
}

// slowFile takes a while for each block, so that a backup is still running when a fault begins.
type slowFile struct {
	bytes.Buffer
	pause time.Duration
}

func (f *slowFile) Write(b []byte) (int, error) {
	passTime(f.pause)
	return f.Buffer.Write(b)
}

// askForBackup may begin a backup.
func (s *story) askForBackup() {
	seed := s.random.Uint64()
	if seed%2 == 0 {
		select {
		case s.backupDue <- seed:
		default:
		}
	}
}

// takeBackups takes a backup at a random node whenever one is due, until ctx ends.
func (s *story) takeBackups(ctx context.Context) {
	for len(s.backups) < backupsPerStory && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case seed := <-s.backupDue:
			s.takeBackup(rand.New(rand.NewPCG(seed, 0)))
		}
	}
}

func (s *story) takeBackup(random *rand.Rand) {
	passTime(time.Duration(random.Int64N(int64(12 * s.latency))))
	running := s.Running()
	if len(running) == 0 {
		return
	}
	file := &slowFile{pause: oneOf(random, 0, 10*s.latency)}
	e, isMade := s.attempt(oneOf(random, running...), "Backup", func(ctx context.Context, m *shard.Map[string]) error { return m.Backup(ctx, file) })
	if isMade {
		s.backups = append(s.backups, takenBackup{e, file.Bytes()})
	}
}

// restoreBackups restores each backup into an empty map, and records the result as a listing at the time of the backup. The checks of
// the history thus require each key that existed throughout. A backup that has failed must not pass for a complete one.
func (s *story) restoreBackups() {
	s.takeBackup(s.random) // the faults may have spoiled all others
	ctx, node := s.t.Context(), s.Node(s.pick())
	for n, b := range s.backups {
		m, err := shard.Open(ctx, node, fmt.Sprint("restored", n), shard.WithShards(shard.Options[string]{Merge: union, InMemory: true}, 2))
		if err != nil {
			s.t.Fatal(err)
		}
		err = m.Restore(ctx, bytes.NewReader(b.file))
		if (err == nil) != (b.err == nil) {
			s.t.Errorf("Backup has returned %v, and Restore %v", b.err, err)
		}
		values, err := s.list(ctx, m, "")
		if err != nil {
			s.t.Error(err)
		}
		for key := range values {
			if _, isKnown := s.final[key]; !isKnown { // only the brief keys have no history, and they have expired since
				s.t.Errorf("backup %d has restored %s", n, key)
			}
		}
		s.addListing(listing{b.event, fmt.Sprint("backup ", n), "", values})
		if b.err == nil && n < len(s.backups)-1 {
			s.seen.add("restored backup")
		}
		_ = m.Close(ctx) // it has the last copy
	}
}
