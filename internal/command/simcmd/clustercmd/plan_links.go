package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/sim"
)

// linkFigures are the results of one seed. All but the time are bytes between zones.
type linkFigures struct{ idle, write, small, large, largeSeconds float64 }

// largeSize returns the size of a large message: a mebibyte, or less if the copies of all nodes would take over 512 MiB.
func (p *Plan) largeSize() int { return min(1<<20, 512<<10/p.Nodes<<10) }

// linkRows returns the figures that --zones and --bandwidth ask for.
func (p *Plan) linkRows(ctx context.Context) (rows []row, err error) {
	if p.Zones == 1 && p.Bandwidth == 0 {
		return nil, nil
	}
	all := make([]linkFigures, min(memorySeeds, *p.Seeds))
	for i := range all {
		if all[i], err = p.simulateLinks(ctx, i); err != nil {
			return nil, err
		}
	}
	add := func(field, label string, decimals int, value func(linkFigures) float64) {
		values := make([]float64, len(all))
		for i, f := range all {
			values[i] = value(f)
		}
		rows = append(rows, estimate(field, label, decimals, values))
	}
	large := fmt.Sprintf("a message of %d KiB", p.largeSize()>>10)
	add("large_t100_s", large+" reaches all nodes (s)", 2, func(f linkFigures) float64 { return f.largeSeconds })
	if p.Zones > 1 {
		add("zones_idle_bytes_s", "bytes between zones, of all idle nodes (B/s)", 0, func(f linkFigures) float64 { return f.idle })
		add("zones_write_bytes", "for each write of 100 B (B)", 0, func(f linkFigures) float64 { return f.write })
		add("zones_small_bytes", "for each message of 1,000 B (B)", 0, func(f linkFigures) float64 { return f.small })
		add("zones_large_bytes", "for "+large+" (B)", 0, func(f linkFigures) float64 { return f.large })
	}
	return rows, nil
}

func (p *Plan) simulateLinks(ctx context.Context, run int) (f linkFigures, err error) {
	opts := p.options(p.Nodes, p.Seed)
	lab := sim.New(nil, sim.Options{Nodes: p.Nodes, Seed: opts.Seed + uint64(run), Timing: p.profile.Timing(), Network: p.network})
	for i := range p.Nodes {
		err = errors.Join(err, lab.Node(i).SetMeta(ctx, "zone", []byte(strconv.Itoa(i%p.Zones))))
		lab.SetLink(i, sim.Link{Bandwidth: int(p.Bandwidth * 125_000)})
		lab.Advance(10 * time.Millisecond)
	}
	if err != nil {
		return f, err
	}
	lab.Advance(90 * time.Second)
	// cost returns the bytes for each of so many calls, ten a second, beyond those of the idle cluster.
	const window = 30 * time.Second
	cost := func(calls int, do func(i int) error) float64 {
		began, before := lab.Now(), crossed(lab)
		for i := 0; i < calls && err == nil; i++ {
			err = errors.Join(ctx.Err(), do(i))
			lab.Advance(100 * time.Millisecond)
		}
		lab.Advance(max(window-(lab.Now()-began), 0))
		return max(crossed(lab)-before-f.idle*(lab.Now()-began).Seconds(), 0) / float64(max(calls, 1))
	}
	sender := lab.Node(0)
	send := func(size int) func(int) error {
		return func(int) error { return sender.Publish(ctx, sim.Message{Topic: "plan", Payload: make([]byte, size)}) }
	}
	f.idle = cost(0, nil) / window.Seconds()
	f.write = cost(100, func(i int) error {
		_, err := sender.Facts("").Put(ctx, strconv.Itoa(i), string(make([]byte, 100)))
		return err
	})
	f.small = cost(100, send(1000))

	f.largeSeconds = math.NaN()
	began, left := lab.Now(), p.Nodes
	for i := range p.Nodes {
		lab.Node(i).OnMessage(func(sim.Message) {
			if left--; left == 0 {
				f.largeSeconds = (lab.Now() - began).Seconds()
			}
		})
	}
	f.large = cost(1, send(p.largeSize()))
	return f, err
}

// crossed returns the bytes between zones so far.
func crossed(lab *sim.Lab) (bytes float64) {
	for _, n := range lab.Running() {
		bytes += float64(n.OtherZoneBytesSent())
	}
	return bytes
}
