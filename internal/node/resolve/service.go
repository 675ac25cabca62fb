package resolve

import (
	"context"
	"errors"
	"strings"
)

// IsServiceGone reports whether the DNS of Kubernetes says that a Service does not exist. Names have the form
// "SERVICE.NAMESPACE". own is one that exists: its answer shows that DNS works, and has the cluster's domain.
// The questions are for SRV records, since clients keep the addresses of a deleted Service in the caches.
func IsServiceGone(ctx context.Context, r Resolver, name, own string) bool {
	if strings.Count(name, ".") != 1 {
		return false
	}
	_, records, err := r.LookupSRV(ctx, "", "", own)
	if err != nil || len(records) == 0 {
		return false
	}
	domain, isService := strings.CutPrefix(records[0].Target, own+".svc.")
	if !isService {
		return false
	}
	_, _, err = r.LookupSRV(ctx, "", "", name+".svc."+domain)
	return errors.Is(absent(err), ErrNoAddress)
}
