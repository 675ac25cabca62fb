package telemetry

var (
	etcdUp       = desc("etcd_up", "1 while the etcd for locks serves this agent's requests.")
	etcdRequests = desc("etcd_requests_total", "Requests that this agent has sent to etcd, excluding watches and logins.", "result")
)

func (c collector) collectEtcd(p page) {
	up, requests := c.Etcd()
	value := 0.0
	if up {
		value = 1
	}
	p.add(etcdUp, value)
	addCounts(p, etcdRequests, requests)
}
