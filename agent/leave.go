package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

// sayGoodbye leaves for a stop. It fails only if data is lost: that on the disk is sent after the next start.
func (a *Agent) sayGoodbye() error {
	a.leaving.Store(true)
	errMaps := a.closeMaps()
	ctx, cancel := context.WithTimeout(context.Background(), a.cfg.LeaveTimeout)
	defer cancel()
	report, err := a.leave(ctx)
	a.logLeft(ctx, report, err)
	if errors.Is(err, hearsay.ErrUndelivered) {
		return errors.Join(errMaps, err)
	}
	return errMaps
}

// AwaitOtherCopy lets the HTTP interface refuse a leave that would abandon data; see door.Inside.AwaitOtherCopy.
func (s surface) AwaitOtherCopy(ctx context.Context) (resume func(), err error) {
	if err := s.awaitOtherDisk(ctx); err != nil {
		return nil, err
	}
	resume, err = door.Inside.AwaitOtherCopy(ctx, s.node)
	if err != nil && !s.hasPeers() { // the maps have not been checked, and --force would abandon them too
		if errMaps := s.maps.CheckHeirs(); errMaps != nil {
			err = fmt.Errorf("%w; %w", err, errMaps)
		}
	}
	return resume, err
}

// awaitOtherDisk returns [hearsay.ErrUndelivered] if the agent has a disk and peers, and no peer saves a new record. This agent's
// disk may then be the only one with the latest writes, whoever has made them.
func (a *Agent) awaitOtherDisk(ctx context.Context) error {
	if a.cfg.DataDir == "" || !a.hasPeers() || a.node.Stats().Shared.Bytes == 0 {
		return nil
	}
	probe := records.Expect(records.Leaves.Facts(a.node), records.Goal{})
	_, _ = probe.Facts.Put(ctx, a.node.Self().ID.String(), "") // in a full store, the wait is for the earlier writes
	result, _, _ := probe.Wait(ctx, nil)                       // the error says only that no disk has it
	own := 1
	if a.disk.failure() != "" {
		own = 0
	}
	if result.Disks <= own && a.hasPeers() {
		return fmt.Errorf("saving the data on another member's disk: %w", hearsay.ErrUndelivered)
	}
	return nil
}

// hasPeers reports whether another member is available.
func (a *Agent) hasPeers() bool {
	return slices.ContainsFunc(a.node.AvailableMembers(), func(m hearsay.Member) bool { return !m.Self })
}

// withdrawAfter is how long the services of a stopping agent stay in discovery while its goodbye waits for unsent data.
// An ordinary goodbye comes sooner, and removes all services with a single message. Even an ordinary goodbye is a
// second late if a silent member has not confirmed a recent write.
const withdrawAfter = 1500 * time.Millisecond

// leave makes the agent unready first, because the node refuses writes while it hands over its last data.
func (a *Agent) leave(ctx context.Context) (hearsay.LeaveReport, error) {
	a.leaving.Store(true)
	withdrawal := time.AfterFunc(withdrawAfter, a.withdrawServices)
	defer withdrawal.Stop()
	return a.node.Leave(ctx)
}

func (a *Agent) withdrawServices() {
	if self := a.node.Self(); self.Live() {
		a.cfg.Logger.Info("delivering unsent data before leaving; this agent's services are withdrawn")
		services.Enter(a.catalog.Own, (*services.Machine).Withdraw)
	}
}

// logLeft logs the result of a leave, as a warning if data may be lost or no member has confirmed it.
func (a *Agent) logLeft(ctx context.Context, report hearsay.LeaveReport, err error) {
	level := slog.LevelInfo
	if errors.Is(err, hearsay.ErrUndelivered) || (err != nil && report.Acked == 0) {
		level = slog.LevelWarn
	}
	attrs := []any{"asked", report.Asked, "acked", report.Acked}
	if err != nil {
		attrs = append(attrs, "err", err)
	}
	a.cfg.Logger.Log(ctx, level, "left", attrs...)
}
