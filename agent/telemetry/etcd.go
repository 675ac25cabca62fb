package telemetry

var (
	etcdUp       = desc("etcd_up", "1 while the etcd for locks serves this agent's requests. A scrape starts a probe in the background, at most every 5 s.")
	etcdRequests = desc("etcd_requests_total", "Requests that this agent has sent to etcd, excluding watches and logins. The result is refused if etcd declined the request, and failed if the member was unavailable.", "result")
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
