package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Arrivals has for each topic the time at which its last message reached an agent. The time under "" stands for any topic.
type Arrivals map[string]time.Time

const (
	// arrivalsFile exists only between a clean stop and the next start. Without it, readers are told that they may have lost
	// messages, which is safe. So errors are ignored.
	arrivalsFile = "arrivals.json"
	// arrivalsMax bounds the topics. It is half of those that the log of recent messages tells apart.
	arrivalsMax = 512
)

// savedArrivals is the content of the file. It names its run, since an earlier release may run next and leave the file alone.
type savedArrivals struct {
	Epoch member.Epoch `json:"epoch"`
	Last  []arrival    `json:"last"`
}

type arrival struct {
	Topic []byte    `json:"topic"` // it need not be UTF-8
	Time  time.Time `json:"time"`
}

// Note adds the latest message.
func (a Arrivals) Note(topic string, at time.Time) {
	a[topic] = at
	if len(a) > arrivalsMax {
		clear(a)
		a[""] = at
	}
}

// SaveArrivals writes the file. No reader may get later messages.
func (d *Dir) SaveArrivals(a Arrivals) {
	saved := savedArrivals{Epoch: d.Kept.Epoch}
	for topic, at := range a {
		saved.Last = append(saved.Last, arrival{[]byte(topic), at})
	}
	if text, err := json.Marshal(saved); err == nil && len(a) > 0 {
		_ = d.writeFile(arrivalsFile, text) // see arrivalsFile
	}
}

// TakeArrivals reads the file and removes it. It returns nil unless the previous run has written it, or if the clock went back.
func (d *Dir) TakeArrivals() Arrivals {
	name := filepath.Join(d.cfg.Dir, arrivalsFile)
	var saved savedArrivals
	text, err := os.ReadFile(name)
	if err != nil || os.Remove(name) != nil || json.Unmarshal(text, &saved) != nil || saved.Epoch != d.State.former {
		return nil
	}
	a := make(Arrivals)
	for _, last := range saved.Last {
		if last.Time.After(time.Now()) {
			return nil
		}
		a[string(last.Topic)] = last.Time
	}
	return a
}
