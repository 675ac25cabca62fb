package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// leaveCluster makes a graceful leave, which goes on even if the client disconnects. Unlike a stop, it removes the host
// for good, and its disk with it. So without ?force, it is refused while the agent holds the only copy of some data.
func (b *backend) leaveCluster(w http.ResponseWriter, r *http.Request) (api.LeaveReport, error) {
	force, err := flagOf(r.URL.Query(), "force")
	if err != nil {
		return api.LeaveReport{}, err
	}
	// A client that has timed out repeats its request. That one must not find the maps closed by a hand-over that is about to fail.
	b.leaveTurn <- struct{}{}
	defer func() { <-b.leaveTurn }()
	lasting := context.WithoutCancel(r.Context())
	reopen, err := b.agent.HandOverMaps(force)
	if err != nil && !force {
		reopen()
		return api.LeaveReport{}, refuse(http.StatusConflict, api.ReasonOnlyCopy, err.Error()+
			"; the agent keeps running: repeat the leave when another agent holds its maps, or abandon their keys with hearsay leave --force")
	}
	if err != nil {
		addProblem(w, err.Error())
	}
	if !force {
		resume, err := awaitOtherCopy(lasting, b.agent)
		if err != nil {
			reopen()
			return api.LeaveReport{}, err
		}
		defer resume()
	}
	ctx, cancel := context.WithTimeout(lasting, leaveTimeout)
	defer cancel()
	report, err := b.agent.Leave(ctx)
	if errors.Is(err, hearsay.ErrUndelivered) {
		addProblem(w, err.Error())
		return report, nil
	}
	return report, err
}

func awaitOtherCopy(ctx context.Context, agent Agent) (resume func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	resume, err = agent.AwaitOtherCopy(ctx)
	if errors.Is(err, hearsay.ErrUndelivered) {
		return nil, refuse(http.StatusConflict, api.ReasonOnlyCopy, err.Error()+
			"; the agent keeps running: repeat the leave when it reaches another member whose disk works, or abandon the data with hearsay leave --force")
	}
	return resume, err
}
