package direct

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAcknowledgedChunksThatTheReceiverLosesAreSentAgain(t *testing.T) {
	const chunks = 12
	for cause, lose := range map[string]func(*Receiver){
		"restart":   func(r *Receiver) { *r = newPair().receiver },
		"timeout":   func(r *Receiver) { r.Tick(r.Deadline(), nil) },
		"forgotten": func(r *Receiver) { r.Forget(member.NodeID{1}) },
	} {
		for lost := 1; lost < chunks; lost++ {
			p := newPair()
			outcome, sent := p.transfer(p.start(chunks*wire.ChunkSize), func(sent int, piece wire.Direct) wire.AckKind {
				if sent == lost {
					lose(&p.receiver)
				}
				p.receive(piece) // the first ack is lost
				return p.receive(piece)
			})
			if outcome != Delivered || p.delivered != 1 || sent != chunks+lost {
				t.Fatalf("%s after %d chunks: outcome %d, %d deliveries, %d pieces", cause, lost, outcome, p.delivered, sent)
			}
		}
	}
}

// Releases up to 0.7 acknowledge every new chunk as taken, and every other chunk as a duplicate.
func TestAnOlderReceiverCostsOneMoreChunk(t *testing.T) {
	const chunks = 12
	for lost := range chunks {
		p, has := newPair(), map[int]bool{}
		outcome, sent := p.transfer(p.start(chunks*wire.ChunkSize), func(sent int, piece wire.Direct) wire.AckKind {
			if sent == lost {
				clear(has)
			}
			if has[piece.Chunk] {
				return wire.AckDuplicate
			}
			has[piece.Chunk] = true
			return wire.AckTaken
		})
		if outcome != Delivered || len(has) != chunks || sent != chunks+lost+1 {
			t.Fatalf("%d chunks lost: outcome %d, %d chunks arrived, %d pieces", lost, outcome, len(has), sent)
		}
	}
}
