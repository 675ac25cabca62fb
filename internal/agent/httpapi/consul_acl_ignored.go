package httpapi

import (
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/ignored"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// aclScope says where and for how long a policy, a role or a token would grant its rights.
type aclScope struct {
	datacenters []string   // of a policy; empty means all
	grants      acl.Grants // of a role or a token
	expires     time.Time  // zero means never
	local       bool       // a token that is not replicated
}

// checkIgnored warns about the ignored fields of an ACL request. If a field was evidently meant to exclude this
// datacenter or to shorten the lifetime, ignoring the field would grant too much, so checkIgnored refuses the request.
// A datacenter that forwards a request to the primary replicates the result, so it is judged too.
func (h *consulACL) checkIgnored(w http.ResponseWriter, r *http.Request, fields []ignored.Field, scope aclScope) error {
	h.warnOfFields(w, r, fields)
	datacenters := []string{h.cfg.Tokens.Datacenter()}
	if origin := federation.Origin(r); origin != "" && !scope.local {
		datacenters = append(datacenters, origin)
	}
	for _, f := range fields {
		if f.EndsBefore(scope.expires, h.cfg.Tokens.Now()) {
			return badACL("the field " + quote(f.Path()) + " has no effect, so the rights would last longer than intended: " +
				"create a token with ExpirationTTL or ExpirationTime")
		}
		for _, dc := range datacenters {
			if f.Excludes(dc) && !h.isAlreadyExcluded(dc, f, scope) {
				return badACL("the field " + quote(f.Path()) + " has no effect, so the rights would also apply in " + quote(dc) +
					": set Datacenters in a policy or a service identity")
			}
		}
	}
	return nil
}

// isAlreadyExcluded reports whether the object that contains a field is limited to other datacenters even without the field.
func (h *consulACL) isAlreadyExcluded(dc string, f ignored.Field, scope aclScope) bool {
	if len(scope.datacenters) > 0 {
		return !slices.Contains(scope.datacenters, dc)
	}
	// A nested field restricts only its own link or identity, so judge a token that consists of that object alone.
	var part api.ACLToken
	text, err := json.Marshal(map[string][]any{f.Within: {f.Object}})
	if err != nil || json.Unmarshal(text, &part) != nil {
		return false
	}
	excluded, err := tokens.ReadKnown(h.cfg.Tokens, func(d *acl.Directory) (bool, error) {
		if f.Within == "" {
			return d.AppliesOnlyElsewhere(&scope.grants, dc), nil
		}
		grants, err := d.GrantsOf(&part)
		return d.AppliesOnlyElsewhere(&grants, dc), err
	})
	return err == nil && excluded
}

// ignoredInGrants returns the ignored fields of a role or a token of type T. Some clients link to a policy or a role by sending
// the whole object that they have read. Such an object has a Hash, and its other fields are not reported.
func ignoredInGrants[T any](text []byte) []ignored.Field {
	return slices.DeleteFunc(ignored.Find[T](text), func(f ignored.Field) bool {
		isLink := f.Within == "Policies" || f.Within == "Roles"
		isEchoed := slices.Contains([]string{"Description", "Rules", "Policies", "ServiceIdentities", "NodeIdentities", "TemplatedPolicies", "Datacenters"}, f.Name)
		return isLink && isEchoed && f.Object["Hash"] != nil
	})
}
