package timeline

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// limited is a limiter with a clock and the entries that it has admitted.
type limited struct {
	limiter
	now      time.Time
	revision uint64
	admitted []*Entry
}

func newLimited() *limited {
	l := &limited{now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	l.revision = uint64(l.now.UnixMicro())
	l.limiter = limiter{
		buckets: make(map[scope]*bucket),
		next:    func() uint64 { l.revision++; return l.revision },
		admit:   func(e *Entry) { l.admitted = append(l.admitted, e) },
	}
	return l
}

func (l *limited) wait(d time.Duration) {
	l.now = l.now.Add(d)
	l.release(l.now, false)
}

func (l *limited) set(key, writer string) {
	l.offer(l.now, &Entry{Time: l.now, Kind: "key-set", Key: key, Member: writer}, keyScopes(nil, key))
}

// changes returns how many changes the admitted entries stand for.
func (l *limited) changes() (total int) {
	for _, e := range l.admitted {
		total += max(e.Changes, 1)
	}
	return total
}

func TestAFlappingCheckIsSummarizedWithItsLastStatus(t *testing.T) {
	l := newLimited()
	for i := range 1001 {
		e := Entry{Time: l.now, Kind: api.KindCheckChanged, Member: "a", Check: "c", Status: []string{"critical", "passing"}[i%2]}
		l.offer(l.now, &e, scopesOf(&e))
		l.wait(200 * time.Millisecond)
	}
	ended := l.now.Add(-200 * time.Millisecond)
	l.wait(windowMax)
	last := l.admitted[len(l.admitted)-1]
	if len(l.admitted) > 20 || l.changes() != 1001 || last.Status != "critical" || !last.Time.Equal(ended) {
		t.Errorf("%d entries for %d changes, and the last is %+v", len(l.admitted), l.changes(), last)
	}
}

func TestAnImportIsSummarizedAndLeavesRoomForTheNextWrite(t *testing.T) {
	for name, key := range map[string]string{"flat": "k%d", "one folder": "app/k%d", "subfolders": "app/%d/name", "folders": "%d/name"} {
		l := newLimited()
		for i := range 20_000 {
			l.set(fmt.Sprintf(key, i), []string{"a", "b"}[i/10_000])
		}
		l.wait(2 * time.Second)
		l.set("app/mode", "c")
		if last := l.admitted[len(l.admitted)-1]; last.Key != "app/mode" {
			t.Errorf("%s: the write after the import has no entry", name)
		}
		l.release(l.now, true)
		summary := l.admitted[len(l.admitted)-1]
		if len(l.admitted) > allKeys.rush+2 || l.changes() != 20_001 || summary.Kind != api.KindKeysChanged || summary.Member != "" {
			t.Errorf("%s: %d entries for %d changes, and the last is %+v", name, len(l.admitted), l.changes(), summary)
		}
		if !strings.HasPrefix(fmt.Sprintf(key, 1), summary.Key) || len(l.buckets) > 2*allKeys.rush+10 {
			t.Errorf("%s: the summary is about %q, and there are %d buckets", name, summary.Key, len(l.buckets))
		}
	}
}

func TestBusyKeysLeaveRoomForTheirNeighbors(t *testing.T) {
	l := newLimited()
	for i := range 20_000 { // for 5 h
		l.set("app/heartbeat", "a")
		l.set(fmt.Sprint("app/sessions/", i), "a")
		if i%600 == 599 {
			key := fmt.Sprint("app/setting-", i)
			l.set(key, "b")
			if l.admitted[len(l.admitted)-1].Key != key {
				t.Fatalf("%s has no entry", key)
			}
		}
		l.wait(time.Second)
	}
}

func TestAWeekOfFloodsFitsIntoTheFiles(t *testing.T) {
	testsize.Large(t)
	l := newLimited()
	size := 0
	l.admit = func(e *Entry) { size += len(appendLine(nil, e)) }
	for i := range int(retention / (4 * time.Second)) {
		name := fmt.Sprint(i, strings.Repeat("<", i%100)) // JSON needs six bytes for that character
		l.set(name+"/key", name)
		check := Entry{Time: l.now, Kind: api.KindCheckChanged, Member: name, Service: name, Check: name}
		l.offer(l.now, &check, scopesOf(&check))
		l.offer(l.now, &Entry{Time: l.now, Kind: "died", Member: name}, []scope{{objects, "died", name}, {level: allMembers}})
		l.wait(4 * time.Second)
	}
	if room := bytesMax - 2*fileBytes; size > room || size < room*3/4 {
		t.Errorf("a week takes %d of %d bytes", size, room)
	}
}
