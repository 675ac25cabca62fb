package httpapi

import (
	"net/http"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func (h *hearsayMembers) explain(w http.ResponseWriter, r *http.Request) error {
	m, err := lookup(h.node, r.PathValue("member"))
	if err != nil {
		return err
	}
	x, err := h.node.Explain(m.ID.String())
	if err != nil {
		return err
	}
	out := api.Explanation{Member: memberOf(&x.Member), Steps: shapes(x.Steps, stepOf), Dropped: x.Dropped}
	if x.Reach != (hearsay.Reach{}) {
		out.Reach = &api.Reach{Time: x.Reach.Time.UTC().Round(0), Path: x.Reach.Path, RTTSeconds: x.Reach.RTT.Seconds()}
	}
	return ok(w, out)
}

func stepOf(s *hearsay.Step) api.Step {
	return api.Step{
		Time: s.Time.UTC().Round(0), Last: s.Last.UTC().Round(0), Times: s.Times, Kind: s.Kind, Text: s.Text,
		By: idOf(s.By), ByName: s.ByName, Path: s.Path, Count: s.Count, Total: s.Total,
		ElapsedSeconds: s.Elapsed.Seconds(), Reason: s.Reason, Context: s.Context, Epoch: s.Epoch, Incarnation: s.Incarnation,
	}
}
