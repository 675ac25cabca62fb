package memberlist

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// assembler puts parcels together. It belongs to the goroutine that receives.
type assembler struct {
	limit int // of one payload, in bytes
	open  map[wholeID]*whole
}

// openMax is how many payloads may be incomplete at a time. It equals memberlist's limit of
// concurrent exchanges.
const openMax = 128

// wholeID identifies the payload that parcels belong to.
type wholeID struct {
	from member.NodeID
	id   uint64
}

// whole holds the parcels of a payload that have arrived.
type whole struct {
	data []byte
	last time.Time // when its latest parcel came
}

var errOutOfOrder = errors.New("parcel: an earlier one is missing")

// add takes a parcel, and returns the payload when it is complete.
func (a *assembler) add(from member.NodeID, p *parcel, now time.Time, patience time.Duration) (payload []byte, complete bool, err error) {
	if p.total > uint64(a.limit) {
		return nil, false, fmt.Errorf("%d bytes, limit %d", p.total, a.limit)
	}
	id := wholeID{from, p.id}
	if uint64(len(p.data)) == p.total {
		return append([]byte(nil), p.data...), true, nil
	}
	w := a.open[id]
	if w == nil {
		if err := a.makeRoom(now, patience); err != nil {
			return nil, false, err
		}
		w = &whole{}
		a.open[id] = w
	}
	if p.offset != uint64(len(w.data)) {
		delete(a.open, id)
		return nil, false, errOutOfOrder
	}
	w.data, w.last = append(w.data, p.data...), now
	if uint64(len(w.data)) < p.total {
		return nil, false, nil
	}
	delete(a.open, id)
	return w.data, true, nil
}

// makeRoom drops incomplete payloads whose sender has stopped. It fails if too many remain.
func (a *assembler) makeRoom(now time.Time, patience time.Duration) error {
	if a.open == nil {
		a.open = make(map[wholeID]*whole)
	}
	maps.DeleteFunc(a.open, func(_ wholeID, w *whole) bool { return now.Sub(w.last) > patience })
	if len(a.open) >= openMax {
		return fmt.Errorf("%d others are arriving", len(a.open))
	}
	return nil
}
