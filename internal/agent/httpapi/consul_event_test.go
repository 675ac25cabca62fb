package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/recent"
)

func TestAnAgentListsTheEventThatItHasJustFired(t *testing.T) {
	const soon = 10 * time.Millisecond
	for name, c := range map[string]struct {
		query      string
		lag, waits time.Duration
		listed     bool
	}{
		"for all":           {"", soon, soon, true},
		"for this agent":    {"?node=n0", soon, soon, true},
		"for another agent": {"?node=n1", soon, 0, false},
		"a log that hangs":  {"", time.Hour, listedWithin, false},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 2, func(t *testing.T, all []simulated) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				a := all[0]
				log, remember := recent.Keep(ctx, a.node)
				defer time.AfterFunc(c.lag, remember).Stop()
				a.server = New(Config{Node: a.node, Agent: newFake(), Recent: log, MessageMax: 100, Logger: discard, Metrics: http.NotFoundHandler()})

				began := time.Now()
				a.ask(200, "PUT /v1/event/fire/deploy"+c.query+" v2")
				list := a.ask(200, "GET /v1/event/list").Body.String()
				if waited := time.Since(began); strings.Contains(list, `"deploy"`) != c.listed || waited != c.waits {
					t.Errorf("after %v the list is %s", waited, list)
				}
			})
		})
	}
}
