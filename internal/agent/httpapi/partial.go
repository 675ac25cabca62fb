package httpapi

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// omission is something that a backup or an export would lack.
type omission struct {
	status int
	reason api.Reason
	text   string // follows "the backup" or "the export"
}

// hiddenFromToken returns the omission of what a caller may not read.
func hiddenFromToken(text string) omission {
	return omission{http.StatusForbidden, api.ReasonIncomplete, text}
}

// checkComplete refuses a backup or an export of the keys below a prefix if it would lack something, unless the request
// accepts that with ?partial or ?without-etcd. The answer then has a warning. what names the result, and omitted is
// what it lacks besides the keys in etcd, and the writes that a stale agent has missed.
func (b *backend) checkComplete(w http.ResponseWriter, r *http.Request, what, prefix string, omitted []omission) error {
	partial, errPartial := flagOf(r.URL.Query(), "partial")
	withoutEtcd, errEtcd := flagOf(r.URL.Query(), "without-etcd")
	if err := cmp.Or(errPartial, errEtcd); err != nil {
		return err
	}
	remedy := "remove the cause"
	if data := b.staleness(); data.Age > 0 {
		remedy += adviseBootstrap(data)
		omitted = append(omitted, omission{http.StatusInternalServerError, api.ReasonStale, "may lack recent writes: " + describeAge("this agent", data)})
	}
	var texts []string
	for _, o := range omitted {
		texts = append(texts, o.text)
	}
	if len(omitted) > 0 && !partial {
		return refuse(omitted[0].status, omitted[0].reason,
			what+" is not complete: it "+strings.Join(texts, "; it ")+"; "+remedy+", or accept that with --partial (over HTTP: ?partial)")
	}
	if below := b.etcd.Prefixes().Below(prefix); below != nil {
		text := "leaves out the keys below " + quote(below.String()) + ", which are stored in etcd"
		if !partial && !withoutEtcd {
			return refuse(http.StatusConflict, api.ReasonIncomplete,
				what+" is not complete: it "+text+"; if you back up etcd separately, add --without-etcd (over HTTP: ?without-etcd)")
		}
		texts = append(texts, text)
	}
	for _, text := range texts {
		addProblem(w, what+" "+text)
	}
	return nil
}
