package resolvers

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// rootHints keeps a recursive resolver from contacting the real root servers.
const rootHints = ". 3600 IN NS root.test.\nroot.test. 3600 IN A 127.0.0.99\n"

// resolvedScript gives systemd-resolved a private /etc and /run. Its argument is the configuration.
const resolvedScript = `mount -t tmpfs none /run; mount -t tmpfs none /etc; mkdir /run/systemd /etc/systemd
echo systemd-resolve:x:990:990::/:/bin/false >/etc/passwd
echo "$0" >/etc/systemd/resolved.conf
exec systemd-resolved`

// starters start each resolver on 127.0.0.1:53 with its recipe. The keys are the headings in the manual.
var starters = map[string]func(h host, recipe string){
	"BIND": func(h host, recipe string) {
		options := fmt.Sprintf("options { directory %q; pid-file none; session-keyfile none; dnssec-validation auto;", h.t.TempDir())
		rest := fmt.Sprintf(`controls {}; zone "." { type hint; file %q; };`, h.file(rootHints))
		h.spawn("named", "-g", "-4", "-n1", "-c", h.file(strings.Replace(recipe, "options {", options, 1)+rest))
	},
	"CoreDNS": func(h host, recipe string) { h.spawn("coredns", "-conf", h.file(recipe)) },
	"dnsmasq": func(h host, recipe string) {
		h.spawn("dnsmasq", "--keep-in-foreground", "--no-resolv", "--pid-file", "-C", h.file(recipe))
	},
	"systemd-resolved": func(h host, recipe string) {
		const rest = "DNSStubListenerExtra=127.0.0.1\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no"
		h.spawn("unshare", "--mount", "sh", "-ec", resolvedScript, recipe+rest)
	},
	"Unbound": func(h host, recipe string) {
		rest := fmt.Sprintf(`server: username: "" chroot: "" pidfile: "" use-syslog: no root-hints: %q`, h.file(rootHints))
		h.spawn("unbound", "-d", "-c", h.file(recipe+rest+"\n"))
	},
}

// forEachRecipe runs a test behind each resolver for which the manual has a configuration.
func forEachRecipe(t *testing.T, agentFlag string, test func(host)) {
	recipes := regexp.MustCompile("### (.*)\n\n.*\n\n```.*\n([^`]*)```").FindAllStringSubmatch(projectFile(t, "docs/dns.md"), -1)
	if len(recipes) != len(starters) {
		t.Fatalf("the manual has %d recipes, but the test knows %d resolvers", len(recipes), len(starters))
	}
	for _, match := range recipes {
		name, recipe := match[1], match[2]
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, agentFlag)
			starters[name](h, recipe)
			test(h)
		})
	}
}

var recordLine = regexp.MustCompile(`(?m)^\d.*`)

// lookup asks the resolver for the records of the service. After a failure there are no records.
func (h host) lookup(kind string) []string {
	out, _ := h.Command(h.t.Context(), "dig", "@127.0.0.1", "+short", "web.service.consul", kind).Output()
	return recordLine.FindAllString(string(out), -1)
}

func TestEachRecipeResolvesAllInstances(t *testing.T) {
	forEachRecipe(t, "--dns-truncate=true", func(h host) {
		h.await(func() error {
			a, srv := len(h.lookup("A")), len(h.lookup("SRV"))
			if a != instances || srv != instances {
				return fmt.Errorf("got %d A and %d SRV records, want %d", a, srv, instances)
			}
			return nil
		})
	})
}

func TestWithoutTruncationNoResolverStarvesInstances(t *testing.T) {
	forEachRecipe(t, "--dns-truncate=false", func(h host) {
		for _, kind := range []string{"A", "SRV"} {
			seen := make(map[string]bool)
			h.await(func() error {
				for _, record := range h.lookup(kind) {
					seen[record] = true
				}
				if len(seen) < instances*9/10 { // random samples take long to reach the last few instances
					return fmt.Errorf("the %s records have offered %d of %d instances", kind, len(seen), instances)
				}
				return nil
			})
		}
	})
}
