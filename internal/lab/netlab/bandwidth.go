package netlab

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// Limit gives the link of a host a bandwidth in each direction, with a queue of 50 ms. It needs a bridge, and tc(8).
func (l *Lab) Limit(host, mbit int) error {
	if host < 0 || host >= len(l.hosts) {
		return fmt.Errorf("netlab: host %d: %w", host, ErrNoHost)
	}
	script := func(dev string) string {
		return fmt.Sprintf("qdisc replace dev %s root tbf rate %dmbit burst 32kb latency 50ms\n", dev, mbit)
	}
	return errors.Join(
		l.hosts[host].ns.run(script(device), "tc", "-batch", "-"),
		namespace{l.name.hub()}.run(script(portName(host)), "tc", "-batch", "-"),
	)
}

// SetCongestionControl chooses the algorithm, such as cubic or bbr, of the host's later TCP connections over IPv4.
func (h *Host) SetCongestionControl(name string) error {
	subnet := netip.PrefixFrom(hostAddr(0), 24).Masked()
	return h.ns.run("", "ip", "route", "replace", subnet.String(), "dev", device, "congctl", name)
}

// Sent returns the bytes of all frames that have left the host.
func (h *Host) Sent() (bytes uint64, err error) {
	const column = 8 // after those of what it has received
	err = h.Do(func() error {
		table, err := os.ReadFile("/proc/thread-self/net/dev")
		_, row, _ := strings.Cut(string(table), device+":")
		if fields := strings.Fields(row); err == nil && len(fields) > column {
			bytes, err = strconv.ParseUint(fields[column], 10, 64)
			return err
		}
		return errors.Join(errors.New("netlab: no counters of "+device), err)
	})
	return bytes, err
}
