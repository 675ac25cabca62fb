package catalog

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
)

// notesMax is the longest note of a check.
const notesMax = 1024

// heavy returns a service with large checks. Enough of them fill half of its bucket, or all of it.
func heavy(id string, checks int) Registration {
	r := Registration{Service: Service{ID: id, Name: "web"}}
	for i := range checks {
		r.Checks = append(r.Checks, Definition{ID: fmt.Sprintf("%s-%d", id, i), TTL: time.Hour, Notes: strings.Repeat("n", notesMax)})
	}
	return r
}

func TestRegisteringAgainTakesNoMoreRoom(t *testing.T) {
	inCluster(t, 1, func(_ *testing.T, c *cluster) {
		c.must(c.Register(heavy("web", 40), false))
		c.must(c.Register(heavy("web", 40), false))
		d := heavy("web", 1).Checks[0]
		d.ServiceID, d.Name = "web", "again"
		c.must(c.RegisterCheck(d))
		if err := c.Register(heavy("web", 63), false); !errors.Is(err, ErrFull) {
			t.Errorf("registering more than fits returned %v, want ErrFull", err)
		}
		c.must(c.Deregister("web"))
		c.must(c.Register(heavy("web", 50), false))
	})
}

// restarted returns a new catalogue that starts from the records that another one has saved.
func (c *cluster) restarted(saved [][]byte) *Catalog {
	c.t.Helper()
	one, err := Start(Config{Node: c.nodes[0], Logger: slog.New(slog.DiscardHandler), Saved: slices.Values(saved)})
	c.must(err)
	c.t.Cleanup(one.Close)
	return one
}

func TestASavedServiceWithoutRoomLeavesNothingBehind(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.must(c.Register(heavy("web", 40), false))
		saved := slices.Collect(c.Export())
		c.Close()
		for i := range saved { // as if saved by a version with a higher limit
			saved[i] = []byte(strings.ReplaceAll(string(saved[i]), strings.Repeat("n", notesMax), strings.Repeat("n", 2*notesMax)))
		}
		one := c.restarted(saved)
		if services, checks := one.OwnServices(), one.OwnChecks(); len(services) != 0 || len(checks) != 0 {
			t.Errorf("%d services and %d checks are left, want none", len(services), len(checks))
		}
		c.must(one.Register(heavy("web", 40), false))
	})
}
