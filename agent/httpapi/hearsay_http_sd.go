package httpapi

import (
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// labelPrefix begins the labels that Prometheus' consul_sd gives.
const labelPrefix = "__meta_consul_"

const targetsPath = api.Prefix + "http-sd"

// targets lists all instances as Prometheus' http_sd takes them: one group for each, with the labels that
// its consul_sd gives, so that relabelling carries over.
func (h *hearsayServices) targets(w http.ResponseWriter, r *http.Request, a *ask) error {
	services := itemsOf(r.URL.Query()["service"])
	out, held := []api.TargetGroup{}, 0
	for i := range h.catalogue.Instances() {
		if (len(services) == 0 || slices.ContainsFunc(services, func(name string) bool { return strings.EqualFold(name, i.Service.Name) })) && a.wants(&i) {
			if out = append(out, targetOf(&i)); i.Held {
				held++
			}
		}
	}
	h.catalogue.doubts(w, held)
	noteFound(w, len(out) > 0)
	return ok(w, out)
}

func targetOf(i *catalog.Instance) api.TargetGroup {
	n, s := i.Node, i.Service
	labels := map[string]string{
		"address": n.Address, "node": n.Name, "tags": "," + strings.Join(s.Tags, ",") + ",", "service": s.Name, "service_id": s.ID,
		"service_address": s.Address, "service_port": strconv.Itoa(s.Port), "health": string(i.Status), "dc": n.Datacenter,
	}
	for prefix, more := range map[string]map[string]string{"metadata_": n.Meta, "service_metadata_": s.Meta, "tagged_address_": n.Tagged} {
		for key, value := range more {
			labels[prefix+labelName(key)] = value
		}
	}
	out := api.TargetGroup{Targets: []string{net.JoinHostPort(i.Address(), strconv.Itoa(s.Port))}, Labels: make(map[string]string, len(labels))}
	for name, value := range labels {
		out.Labels[labelPrefix+name] = value
	}
	return out
}

var unlabelled = regexp.MustCompile(`[^a-zA-Z0-9_]`)

// labelName replaces the characters of a key that the name of a label cannot have.
func labelName(key string) string { return unlabelled.ReplaceAllString(key, "_") }
