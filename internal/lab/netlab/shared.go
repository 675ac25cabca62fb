package netlab

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Share sends the frames of all hosts through one link, whose queue drops what would wait longer than queue.
// [Host.Sent] counts them before that link. It needs a bridge, tc(8) and the kernel's ifb, and works once for a lab.
func (l *Lab) Share(kbit int, queue time.Duration) error {
	var script strings.Builder
	fmt.Fprintf(&script, "qdisc add dev shared root tbf rate %dkbit burst %d latency %dms\n", kbit, 2*mtu, queue.Milliseconds())
	for host := range l.hosts {
		fmt.Fprintf(&script, "qdisc add dev %s ingress\n", portName(host))
		fmt.Fprintf(&script, "filter add dev %s ingress protocol all u32 match u32 0 0 action mirred egress redirect dev shared\n", portName(host))
	}
	hub := namespace{l.name.hub()}
	return errors.Join(hub.run("link add shared up type ifb\n", "ip", "-batch", "-"), hub.run(script.String(), "tc", "-batch", "-"))
}
