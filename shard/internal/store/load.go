package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Loaded is what [Open] has found.
type Loaded struct {
	Header Header // zero if there were no files, or they were set aside
	Shards []Shard
	// Damage is set if acknowledged records may be missing. Copies that are known to lack some have a damaged note, and the others may
	// be those of an earlier time.
	Damage error
	// Aside is the directory to which files were moved that must not be joined, and Why the reason.
	Aside string
	Why   error
}

// Shard is a copy from the disk.
type Shard struct {
	Copy *replica.Replica
	Note holders.Note

	seq  uint64 // of the last entry
	open *parts // of the entry with that number, while some are to come
}

// parts is a state that is being read.
type parts struct {
	next      uint64
	head      []byte
	isDamaged bool
}

func newLoaded(shards int) *Loaded {
	l := &Loaded{Shards: make([]Shard, shards)}
	for i := range l.Shards {
		l.Shards[i].Copy = replica.New()
	}
	return l
}

var (
	errLineage  = errors.New("release 0.11 has run with this data directory since, or the node's own state was lost")
	errNoHeader = errors.New("they are too damaged to tell whose they are")
	errGap      = errors.New("records are missing")
)

// replay applies one record. It fails if the files are not for this run.
func (l *Loaded) replay(r snapshot.Record, cfg Config) error {
	if r.Type == recordHeader {
		var h Header
		err := json.Unmarshal(r.Payload, &h)
		switch {
		case h.Format > Format:
			return fmt.Errorf("map of format %d: %w", h.Format, snapshot.ErrFormat)
		case err != nil:
			return err
		case h.Lineage != cfg.Lineage && !cfg.AnyLineage:
			return errLineage
		}
		l.Header = h
		return nil
	}
	in := &field.Bytes{Rest: r.Payload}
	index, seq := in.Index(), in.Number()
	if index >= len(l.Shards) {
		return field.ErrMalformed
	}
	s := &l.Shards[index]
	switch r.Type {
	case recordChange:
		if c := replica.ReadChange(in); s.advance(seq) && !s.Copy.Seen.Has(c.Dot) {
			s.Copy.Apply(c)
		}
	case recordNote:
		if note := readNote(in); s.advance(seq) {
			s.setNote(note, s.Note.Damaged)
		}
	case recordItems, recordHead:
		return s.replayPart(r.Type, seq, in)
	default:
		return fmt.Errorf("record of type %d: %w", r.Type, snapshot.ErrFormat)
	}
	return in.Err
}

// advance moves on to an entry, and reports whether that is new. A copy that has missed an entry, or the end of one, is damaged.
func (s *Shard) advance(seq uint64) (isNew bool) {
	if seq <= s.seq {
		return false
	}
	s.Note.Damaged = s.Note.Damaged || s.open != nil || seq != s.seq+1
	s.seq, s.open = seq, nil
	return true
}

func (s *Shard) setNote(n holders.Note, isDamaged bool) {
	s.Note = n
	s.Note.Damaged = n.Damaged || isDamaged
}

// replayPart applies a part of a state.
func (s *Shard) replayPart(kind uint8, seq uint64, in *field.Bytes) error {
	part, isWhole := in.Number(), in.Number() == 1
	continues := s.open != nil && seq == s.seq && part >= s.open.next
	isSound := s.open == nil && !s.Note.Damaged
	switch {
	case continues:
	case isWhole && (seq > s.seq || !isSound):
		s.Copy.Free()
		s.seq, s.open = seq, &parts{}
	case !isWhole && s.advance(seq):
		s.open = &parts{isDamaged: s.Note.Damaged}
	default: // the copy has it already
		return in.Err
	}
	p := s.open
	p.isDamaged, p.next = p.isDamaged || part != p.next, part+1
	if kind == recordItems {
		for in.More() {
			s.Copy.Set(replica.ReadItem(in))
		}
		return in.Err
	}
	note := readNote(in)
	p.head = append(p.head, in.Text()...)
	if in.More() || in.Err != nil {
		return in.Err
	}
	head, err := replica.Import(bytes.NewReader(p.head), replica.Query{}, nil)
	if err == nil {
		s.Copy.SetHead(head)
	}
	s.setNote(note, p.isDamaged || err != nil)
	s.open = nil
	return nil
}

// finish notes the damage that only the end of the files shows.
func (l *Loaded) finish(damaged []snapshot.Damage) {
	for _, d := range damaged {
		l.Damage = errors.Join(l.Damage, d)
	}
	for i := range l.Shards {
		s := &l.Shards[i]
		s.Note.Damaged = s.Note.Damaged || s.open != nil
		if s.Note.Damaged && l.Damage == nil {
			l.Damage = errGap
		}
	}
}
