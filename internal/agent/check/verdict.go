package check

import (
	"context"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
)

// result is what one run has found.
type result struct {
	status catalog.Status
	output string
}

func passing(format string, args ...any) result {
	return result{catalog.Passing, fmt.Sprintf(format, args...)}
}

func critical(format string, args ...any) result {
	return result{catalog.Critical, fmt.Sprintf(format, args...)}
}

// verdict turns the results of a check into its status: the status changes after as many equal
// results in a row as the definition asks for. A warning counts as a success.
type verdict struct {
	definition          *catalog.Definition
	status              catalog.Status
	successes, failures int // in a row
}

func (v *verdict) take(r result) (catalog.Status, string) {
	d := v.definition
	if r.status != catalog.Critical {
		v.successes, v.failures = v.successes+1, 0
		if v.successes >= d.SuccessBeforePassing {
			v.status = r.status
			return v.status, r.output
		}
		return v.status, services.SuccessOutput(v.successes, d.SuccessBeforePassing, r.output)
	}
	v.successes, v.failures = 0, v.failures+1
	switch {
	case v.failures >= d.FailuresBeforeCritical:
		v.status = catalog.Critical
		return v.status, r.output
	case v.failures >= d.FailuresBeforeWarning && v.status == catalog.Passing:
		v.status = catalog.Warning
	}
	return v.status, fmt.Sprintf("Failure %d of %d needed: %s", v.failures, d.FailuresBeforeCritical, r.output)
}

// Timeouts of a run, if its definition has none.
const (
	askTimeout     = 10 * time.Second
	commandTimeout = 30 * time.Second
)

// askKind runs a check once, by the method for its kind.
func (r *Runner) askKind(ctx context.Context, d *catalog.Definition) result {
	timeout := timeoutOf(d)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch d.Kind() {
	case catalog.KindHTTP:
		return r.askHTTP(ctx, d)
	case catalog.KindTCP:
		return r.askTCP(ctx, d)
	case catalog.KindUDP:
		return r.askUDP(ctx, d)
	case catalog.KindGRPC:
		return r.askGRPC(ctx, d)
	case catalog.KindCommand:
		return r.runCommand(ctx, d, timeout)
	}
	return critical("Checks of kind %q cannot be run", d.Kind())
}

func timeoutOf(d *catalog.Definition) time.Duration {
	switch {
	case d.Timeout != 0:
		return d.Timeout
	case d.Kind() == catalog.KindCommand:
		return commandTimeout
	}
	return askTimeout
}

// askInTime runs a check. A run can outlast its timeout: a command that waits for a lost volume cannot
// be killed. The check is then critical at once, since no further run begins before this one ends.
func (r *Runner) askInTime(j *job) result {
	timeout := timeoutOf(&j.definition)
	reported := make(chan struct{})
	overdue := time.AfterFunc(timeout+hang.Limit, func() {
		defer close(reported)
		if j.ctx.Err() == nil {
			j.verdict.status, j.verdict.successes, j.verdict.failures = catalog.Critical, 0, j.definition.FailuresBeforeCritical
			j.observe(catalog.Critical, fmt.Sprintf("The check hangs: it could not be stopped after its timeout of %v", timeout))
		}
	})
	found := r.ask(j.ctx, &j.definition)
	if !overdue.Stop() {
		<-reported
	}
	return found
}
