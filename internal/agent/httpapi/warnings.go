package httpapi

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/ignored"
)

// At most warningsMax different warnings about ignored fields are logged in each warningPeriod.
const (
	warningsMax   = 10
	warningPeriod = time.Minute
)

// warningLimiter limits the rate of such warnings. It admits each text once per period, so that a client that
// repeats its mistake does not hide the mistakes of other clients. It is safe for concurrent use.
type warningLimiter struct {
	mu     sync.Mutex
	until  time.Time // the end of the period
	logged []string
}

func (l *warningLimiter) allow(now time.Time, warning string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.until) {
		l.until = now.Add(warningPeriod)
		l.logged = nil
	}
	if len(l.logged) == warningsMax || slices.Contains(l.logged, warning) {
		return false
	}
	l.logged = append(l.logged, warning)
	return true
}

// warnOfFields names the ignored fields of a request in the response and in the log. It omits their values, which may be secrets.
func (b *backend) warnOfFields(w http.ResponseWriter, r *http.Request, fields []ignored.Field) {
	var names ignored.Names
	names.AddFields(fields)
	b.warnOfNames(w, r, &names)
}

// warnOfNames is like warnOfFields, for a request that has collected only the names.
func (b *backend) warnOfNames(w http.ResponseWriter, r *http.Request, names *ignored.Names) {
	warning := names.Warning()
	if warning == "" {
		return
	}
	addProblem(w, warning)
	if b.warnings.allow(time.Now(), warning) {
		b.cfg.Logger.Warn("request has fields that are ignored", "path", auditedPath(r.URL.Path), "from", clientOf(r), "warning", warning)
	}
}
