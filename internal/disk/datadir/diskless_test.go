package datadir

import (
	"bytes"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
)

func encodeState(s State) (records []snapshot.Record) {
	for r := range s.records() {
		r.Payload = bytes.Clone(r.Payload)
		records = append(records, r)
	}
	return records
}

func TestOnlyTheLastRecordsOfAPeerSayWhetherItIsDiskless(t *testing.T) {
	withDisk, diskless := full(), full()
	diskless.Peers[1].Diskless = true
	for _, states := range [][2]State{{withDisk, diskless}, {diskless, withDisk}} {
		got, err := decode(slices.Concat(encodeState(states[0]), encodeState(states[1])))
		if want := states[1].Peers; !slices.Equal(got.Peers, want) || err != nil {
			t.Errorf("got %+v and %v, want %+v", got.Peers, err, want)
		}
	}
}
