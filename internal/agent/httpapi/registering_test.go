package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

func TestARegistrationThatTheDiskRefusesIsUndone(t *testing.T) {
	var readOnly atomic.Bool
	a := ruledAgent(t, "a", tokens.Off, func(c *Config) {
		c.SaveServices = func(context.Context) error {
			if readOnly.Load() {
				return syscall.EROFS
			}
			return nil
		}
	})
	const service, check = "/v1/agent/service/register", "/v1/agent/check/register"
	a.must("PUT", service, `{"Name": "web", "Port": 80, "Checks": [{"CheckID": "up", "TTL": "1h"}, {"CheckID": "ready", "TTL": "1h"}]}`)
	a.must("PUT", "/v1/agent/check/pass/up", "")
	offered := func() string {
		var all strings.Builder
		for _, name := range []string{"web", "db"} {
			for _, i := range a.catalog.Service(name).Instances {
				fmt.Fprintln(&all, name, i.Service.Port, len(i.Checks))
			}
		}
		for _, c := range a.catalog.OwnChecks() {
			fmt.Fprintln(&all, c.ID, c.Status, c.Definition.TTL)
		}
		return all.String()
	}
	before := offered()
	readOnly.Store(true)
	for _, c := range [][2]string{
		{service, `{"Name": "db", "Port": 5432}`},
		{service, `{"Name": "db", "ID": "db-1", "Check": {"TTL": "1m", "Status": "passing"}}`},
		{service, `{"Name": "web", "Port": 81, "Checks": [{"CheckID": "up", "TTL": "2h"}, {"CheckID": "new", "TTL": "1h"}]}`},
		{service + "?replace-existing-checks", `{"Name": "web", "Port": 80, "Check": {"CheckID": "new", "TTL": "1h", "Status": "passing"}}`},
		{check, `{"Name": "disk", "TTL": "1m"}`},
		{check, `{"Name": "up", "ServiceID": "web", "TTL": "1m"}`},
	} {
		a.check([]step{{master, "PUT", c[0], c[1], http.StatusInternalServerError, "undone"}})
		if after := offered(); after != before {
			t.Errorf("%s has left\n%swant\n%s", c[1], after, before)
		}
	}
	a.check([]step{{master, "PUT", "/v1/agent/service/deregister/web", "", http.StatusInternalServerError, "in effect"}})
	readOnly.Store(false)
	a.must("PUT", service, `{"Name": "db", "Port": 5432}`)
	if after := offered(); !strings.HasPrefix(after, "db 5432") {
		t.Errorf("in the end there is\n%s", after)
	}
}
