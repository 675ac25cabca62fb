//go:build linux

package pack

import (
	"crypto/x509"
	"fmt"
	"net"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

// prepareCompany puts an intermediate CA into the cluster's directory, which may not issue for
// localhost, and gives the first hosts a zone each.
func (j *journey) prepareCompany() {
	root := certs.CA(j.t, "company")
	issuing := root.Issue(j.t, "issuing", certs.Intermediate, func(c *x509.Certificate) {
		c.ExcludedDNSDomains = []string{"localhost"}
		c.ExcludedIPRanges = []*net.IPNet{{IP: net.IP{127, 0, 0, 0}, Mask: net.CIDRMask(8, 32)}}
	})
	j.desk.run("mkdir -m 700 cluster")
	j.desk.copy(root.CertFile, "root.pem")
	j.desk.copy(issuing.CertFile, "cluster/ca.pem")
	j.desk.copy(issuing.KeyFile, "cluster/ca.key")
	j.desk.run("cat root.pem >> cluster/ca.pem")
	for _, name := range agents[:3] {
		j.hosts[name].run(fmt.Sprintf(`mkdir -p /etc/systemd/system/hearsay.service.d
			printf '[Service]\nEnvironment=HEARSAY_ZONE=rack-%s\n' > /etc/systemd/system/hearsay.service.d/zone.conf`, name))
	}
}

// company checks that clients need only the root, that commands on a host reach its agent over TLS, and
// that zones leave the datacenter whole.
func (j *journey) company() {
	j.enter("curl -sSf --cacert root.pem https://web-2:8501/healthz")
	j.hosts["web-2"].run("hearsay info --config /etc/hearsay/hearsay.toml --ca-file /etc/hearsay/ca.pem")
	j.until("test $(hearsay members --json | grep -o 'rack-web-[123]' | sort -u | wc -l) = 3")
	j.until("test $(ssh root@web-5 dig @127.0.0.1 -p 8600 +short web.service.dc1.consul | wc -l) = 3")
}

// withoutRestarts runs a step during which the agents of some hosts must keep running.
func (j *journey) withoutRestarts(step func(), hosts ...string) {
	j.t.Helper()
	processes := func() (all string) {
		for _, name := range hosts {
			all += j.hosts[name].run("systemctl show -p MainPID -p InvocationID hearsay")
		}
		return all
	}
	before := processes()
	step()
	if after := processes(); after != before {
		j.t.Errorf("agents have restarted: they were\n%sand are\n%s", before, after)
	}
}
