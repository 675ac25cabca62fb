package wire_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// The seeds of each target are derived from the goldens; see seeds. An input that crashes a decoder
// belongs in testdata/fuzz.

func FuzzPing(f *testing.F)      { fuzzBody(f, wire.TypePing) }
func FuzzAck(f *testing.F)       { fuzzBody(f, wire.TypeAck) }
func FuzzPingReq(f *testing.F)   { fuzzBody(f, wire.TypePingReq) }
func FuzzNack(f *testing.F)      { fuzzBody(f, wire.TypeNack) }
func FuzzRecord(f *testing.F)    { fuzzBody(f, wire.TypeRecord) }
func FuzzAccuse(f *testing.F)    { fuzzBody(f, wire.TypeAccuse) }
func FuzzMetaWrite(f *testing.F) { fuzzBody(f, wire.TypeMetaWrite) }
func FuzzAdvert(f *testing.F)    { fuzzBody(f, wire.TypeAdvert) }
func FuzzDelta(f *testing.F)     { fuzzBody(f, wire.TypeDelta) }
func FuzzState(f *testing.F)     { fuzzBody(f, wire.TypeState) }
func FuzzDigest(f *testing.F)    { fuzzBody(f, wire.TypeDigest) }
func FuzzEntries(f *testing.F)   { fuzzBody(f, wire.TypeEntries) }
func FuzzWant(f *testing.F)      { fuzzBody(f, wire.TypeWant) }
func FuzzJoin(f *testing.F)      { fuzzBody(f, wire.TypeJoin) }
func FuzzJoinAck(f *testing.F)   { fuzzBody(f, wire.TypeJoinAck) }
func FuzzSave(f *testing.F)      { fuzzBody(f, wire.TypeSave) }
func FuzzSyncState(f *testing.F) { fuzzBody(f, wire.TypeSyncState) }
func FuzzSaved(f *testing.F)     { fuzzBody(f, wire.TypeSaved) }
func FuzzReferral(f *testing.F)  { fuzzBody(f, wire.TypeReferral) }
func FuzzLeave(f *testing.F)     { fuzzBody(f, wire.TypeLeave) }
func FuzzLeaveAck(f *testing.F)  { fuzzBody(f, wire.TypeLeaveAck) }
func FuzzRelay(f *testing.F)     { fuzzBody(f, wire.TypeRelay) }
func FuzzRelayAck(f *testing.F)  { fuzzBody(f, wire.TypeRelayAck) }
func FuzzReport(f *testing.F)    { fuzzBody(f, wire.TypeReport) }
func FuzzHeard(f *testing.F)     { fuzzBody(f, wire.TypeHeard) }
func FuzzPull(f *testing.F)      { fuzzBody(f, wire.TypePull) }
func FuzzAnswer(f *testing.F)    { fuzzBody(f, wire.TypeAnswer) }
func FuzzDirect(f *testing.F)    { fuzzBody(f, wire.TypeDirect) }

func FuzzHeardRoot(f *testing.F)   { fuzzBody(f, wire.TypeHeardRoot) }
func FuzzRefusal(f *testing.F)     { fuzzBody(f, wire.TypeRefusal) }
func FuzzDetour(f *testing.F)      { fuzzBody(f, wire.TypeDetour) }
func FuzzFragment(f *testing.F)    { fuzzBody(f, wire.TypeFragment) }
func FuzzFragmentAck(f *testing.F) { fuzzBody(f, wire.TypeFragmentAck) }
func FuzzPadding(f *testing.F)     { fuzzBody(f, wire.TypePadding) }
func FuzzEcho(f *testing.F)        { fuzzBody(f, wire.TypeEcho) }
func FuzzPublished(f *testing.F)   { fuzzBody(f, wire.TypePublished) }
func FuzzUnsure(f *testing.F)      { fuzzBody(f, wire.TypeUnsure) }
func FuzzContext(f *testing.F)     { fuzzBody(f, wire.TypeContext) }
func FuzzFlow(f *testing.F)        { fuzzBody(f, wire.TypeFlow) }
func FuzzLate(f *testing.F)        { fuzzBody(f, wire.TypeLate) }
func FuzzOpinion(f *testing.F)     { fuzzBody(f, wire.TypeOpinion) }
func FuzzCoordinate(f *testing.F)  { fuzzBody(f, wire.TypeCoordinate) }
func FuzzObserved(f *testing.F)    { fuzzBody(f, wire.TypeObserved) }
func FuzzRemains(f *testing.F)     { fuzzBody(f, wire.TypeRemains) }
func FuzzRejection(f *testing.F)   { fuzzBody(f, wire.TypeRejection) }
func FuzzClock(f *testing.F)       { fuzzBody(f, wire.TypeClock) }

func FuzzFactWrite(f *testing.F) { fuzzBody(f, wire.TypeFactWrite) }
func FuzzRoots(f *testing.F)     { fuzzBody(f, wire.TypeRoots) }
func FuzzVector(f *testing.F)    { fuzzBody(f, wire.TypeVector) }
func FuzzRange(f *testing.F)     { fuzzBody(f, wire.TypeRange) }

func FuzzSketchWant(f *testing.F)      { fuzzBody(f, wire.TypeSketchWant) }
func FuzzGist(f *testing.F)            { fuzzBody(f, wire.TypeGist) }
func FuzzSketch(f *testing.F)          { fuzzBody(f, wire.TypeSketch) }
func FuzzDots(f *testing.F)            { fuzzBody(f, wire.TypeDots) }
func FuzzRound(f *testing.F)           { fuzzBody(f, wire.TypeRound) }
func FuzzWriteBroadcasts(f *testing.F) { fuzzBody(f, wire.TypeWriteBroadcasts) }

func FuzzSliceHashes(f *testing.F) { fuzzBody(f, wire.TypeSlices) }

// target returns the name of the fuzz target of a type's body.
func target(typ wire.Type) string {
	return fmt.Sprintf("Fuzz%s", strings.TrimPrefix(fmt.Sprintf("%T", blank(typ)), "*wire."))
}

// fuzzBody checks that decoding does not change the input. A valid body must encode to
// the same bytes again and be described in one line. For an invalid body, the error
// must point to an offset within it.
func fuzzBody(f *testing.F, typ wire.Type) {
	addSeeds(f)
	f.Fuzz(func(t *testing.T, body []byte) {
		before := bytes.Clone(body)
		m := blank(typ)
		if err := m.Decode(body); err != nil {
			checkRefused(t, err, len(body))
			return
		}
		checkDecoded(t, m, body)
		if !bytes.Equal(before, body) {
			t.Fatalf("% x became % x", before, body)
		}
	})
}

func checkDecoded(t *testing.T, m decoder, body []byte) {
	t.Helper()
	if again := m.AppendBody(nil); !bytes.Equal(again, body) {
		t.Fatalf("%s\n% x, encoded again\n% x", m.Type(), body, again)
	}
	if line := m.Describe(); strings.ContainsAny(line, "\n\r\x1b") || !strings.HasPrefix(line+" ", m.Type().String()+" ") {
		t.Fatalf("Describe() = %q", line)
	}
	switch m := m.(type) {
	case *wire.Delta:
		walkDelta(t, *m)
	case *wire.State:
		walkDelta(t, m.Delta)
	case *wire.Entries:
		walkEntries(t, *m)
	case *wire.RelayAck:
		walkAcks(t, *m)
	case *wire.Report:
		walkReports(t, *m)
	case *wire.Heard:
		walkHeard(t, *m)
	case *wire.Vector:
		walkVector(t, *m)
	case *wire.Range:
		walkRange(t, *m)
	case *wire.Round:
		walkRound(t, *m)
	case *wire.Pull:
		if rebuilt, n := walkRuns(m.Runs, 0); !bytes.HasSuffix(body, rebuilt) || n == 0 || n > wire.RunsMax {
			t.Fatalf("pull % x, its %d runs % x", body, n, rebuilt)
		}
	case *wire.Relay:
		if !m.Chunked {
			walkContent(t, m.Body)
		} else if len(m.Body) == 0 || len(m.Body) > wire.ChunkSize || m.Chunk >= wire.Chunks(m.Size) {
			t.Fatalf("chunk %d of %d bytes with %d", m.Chunk, m.Size, len(m.Body))
		}
	}
}

// walkDelta checks that the entries from Next encode to the same delta.
func walkDelta(t *testing.T, d wire.Delta) {
	t.Helper()
	whole := d.AppendBody(nil)
	rebuilt := []byte{}
	for e := (wire.Entry{}); d.Next(&e); {
		rebuilt = e.Append(rebuilt)
	}
	d.SetEntries(rebuilt)
	if again := d.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("delta % x, of its entries % x", whole, again)
	}
}

// walkEntries checks that the stamps from Next encode to the same message.
func walkEntries(t *testing.T, m wire.Entries) {
	t.Helper()
	whole := m.AppendBody(nil)
	rebuilt := []byte{}
	for s := (wire.Stamp{}); m.Next(&s); {
		rebuilt = wire.AppendStamp(rebuilt, &s)
	}
	m.SetStamps(rebuilt)
	if again := m.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("entries % x, of their stamps % x", whole, again)
	}
}

func walkAcks(t *testing.T, m wire.RelayAck) {
	t.Helper()
	whole := m.AppendBody(nil)
	rebuilt := []byte{}
	for run := (wire.AckRun{}); m.Next(&run); {
		if run.Length < 1 || run.Length > 1<<16 {
			t.Fatalf("a run of %d", run.Length)
		}
		rebuilt = wire.AppendAckRun(rebuilt, run)
	}
	m.SetRuns(rebuilt)
	if again := m.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("relay-ack % x, of its runs % x", whole, again)
	}
}

func walkReports(t *testing.T, m wire.Report) {
	t.Helper()
	whole := m.AppendBody(nil)
	rebuilt := []byte{}
	for run := (wire.ReportRun{}); m.Next(&run); {
		rebuilt = wire.AppendReportRun(rebuilt, run)
	}
	m.SetRuns(rebuilt)
	if again := m.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("report % x, of its runs % x", whole, again)
	}
}

func walkHeard(t *testing.T, m wire.Heard) {
	t.Helper()
	whole := m.AppendBody(nil)
	rebuilt := []byte{}
	for e := (wire.HeardEntry{}); m.Next(&e); {
		runs, n := walkRuns(e.Above, e.Base)
		again := e
		again.Above = wire.NewRuns(runs, e.Base)
		rebuilt = wire.AppendHeardEntry(rebuilt, &again, n)
		if e.Base < e.Floor || n > wire.RunsMax {
			t.Fatalf("base %d, floor %d, %d runs", e.Base, e.Floor, n)
		}
	}
	m.SetEntries(rebuilt)
	if again := m.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("heard % x, of its entries % x", whole, again)
	}
}

func walkVector(t *testing.T, m wire.Vector) {
	t.Helper()
	whole := m.AppendBody(nil)
	rebuilt := []byte{}
	for e := (wire.VectorEntry{}); m.Next(&e); {
		runs, n := walkRuns(e.Above, e.Base)
		e.Above = wire.NewRuns(runs, e.Base)
		rebuilt = wire.AppendVectorEntry(rebuilt, &e, n)
	}
	m.SetEntries(rebuilt)
	if again := m.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("vector % x, of its entries % x", whole, again)
	}
}

func walkRound(t *testing.T, m wire.Round) {
	t.Helper()
	whole := m.AppendBody(nil)
	rebuilt := []byte{}
	for e := (wire.RoundEntry{}); m.Next(&e); {
		common, n := walkRuns(e.Common, 0)
		some, k := walkRuns(e.Some, 0)
		e.Common, e.Some = wire.NewRuns(common, 0), wire.NewRuns(some, 0)
		rebuilt = wire.AppendRoundEntry(rebuilt, &e, n, k)
	}
	m.SetEntries(rebuilt)
	if again := m.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("round % x, of its entries % x", whole, again)
	}
}

func walkRange(t *testing.T, m wire.Range) {
	t.Helper()
	whole := m.AppendBody(nil)
	runs, n := walkRuns(m.Runs, 0)
	rebuilt := []byte{}
	for it := (wire.Item{}); m.Next(&it); {
		rebuilt = m.AppendItem(rebuilt, &it)
	}
	m.SetItems(wire.NewRuns(runs, 0), n, rebuilt)
	if again := m.AppendBody(nil); !bytes.Equal(again, whole) {
		t.Fatalf("range % x, of its items % x", whole, again)
	}
}

// walkRuns encodes the runs of a list again.
func walkRuns(l wire.Runs, after uint64) (rebuilt []byte, n int) {
	for run := (wire.Run{}); l.Next(&run); n++ {
		rebuilt = wire.AppendRun(rebuilt, after, run)
		after = run.To
	}
	return rebuilt, n
}

// walkContent checks that decoded content, with its filter taken apart, encodes to the
// same bytes again.
func walkContent(t *testing.T, body []byte) {
	t.Helper()
	var c wire.Content
	if err := c.Decode(body); err != nil {
		t.Fatal(err)
	}
	if f := c.Filter(); c.Query || c.Filtered() {
		if !f.Valid() {
			t.Fatalf("filter %s", f.String())
		}
		c.SetFilter(&f)
	}
	if again := c.Append(nil); !bytes.Equal(again, body) {
		t.Fatalf("content % x, encoded again % x", body, again)
	}
}

// walk decodes a payload as a receiver does: message by message into reused
// structs, types of later versions skipped, to the end or the first that is
// malformed. It returns what was left then.
func walk(payload []byte, reused map[wire.Type]decoder, visit func(wire.Type, []byte, decoder)) (left []byte, err error) {
	for len(payload) > 0 {
		typ, body, rest, err := wire.Next(payload)
		if err != nil {
			return payload, err
		}
		if !typ.Known() {
			visit(typ, body, nil)
		} else {
			if reused[typ] == nil {
				reused[typ] = blank(typ)
			}
			if err := reused[typ].Decode(body); err != nil {
				return payload, err
			}
			visit(typ, body, reused[typ])
		}
		payload = rest
	}
	return nil, nil
}

// FuzzPayload checks that the decoded messages encode to the same payload again, up to
// the first malformed message.
func FuzzPayload(f *testing.F) {
	addSeeds(f)
	f.Fuzz(func(t *testing.T, payload []byte) {
		var again []byte
		left, err := walk(payload, map[wire.Type]decoder{}, func(typ wire.Type, body []byte, m decoder) {
			if m == nil {
				again = append(binary.AppendUvarint(append(again, byte(typ)), uint64(len(body))), body...)
				return
			}
			checkDecoded(t, m, body)
			again = wire.Append(again, m)
		})
		if err != nil {
			checkRefused(t, err, len(left))
		}
		if whole := payload[:len(payload)-len(left)]; !bytes.Equal(again, whole) {
			t.Fatalf("% x, encoded again % x", whole, again)
		}
	})
}

// FuzzFrameHeader: a length that is accepted is in range and is encoded the
// same again.
func FuzzFrameHeader(f *testing.F) {
	addSeeds(f)
	f.Fuzz(func(t *testing.T, header []byte) {
		n, err := wire.FrameLength(header)
		if err != nil {
			if !errors.Is(err, wire.ErrFrame) || n != 0 {
				t.Fatalf("FrameLength(% x) = %d, %v", header, n, err)
			}
			return
		}
		if n < 1 || n > wire.FrameMax {
			t.Fatalf("FrameLength(% x) = %d", header, n)
		}
		if again := wire.AppendFrameHeader(nil, n); !bytes.Equal(again, header[:wire.FrameHeaderSize]) {
			t.Fatalf("% x, encoded again % x", header, again)
		}
	})
}

type seed struct{ target, name, bytes string }

// seeds returns what every target starts from: the goldens, and inputs made to
// overrun a decoder.
func seeds() []seed {
	var all []seed
	payload := ""
	for _, g := range goldens() {
		name := target(g.message.Type())
		all = append(all, seed{name, "golden-" + g.name, string(g.body())})
		for i, f := range g.fields()[2:] {
			if f.uvarint && !strings.HasSuffix(f.name, "2") {
				fields := g.fields()[2:]
				fields[i].bytes = unhex(repeat("ff", 9) + "01")
				all = append(all, seed{name, "huge-" + g.name + " " + f.name, string(join(fields))})
			}
		}
		payload += string(g.bytes())
	}
	for typ := wire.TypePing; typ.Known(); typ++ {
		all = append(all,
			seed{target(typ), "hostile-empty", ""},
			seed{target(typ), "hostile-zeros", strings.Repeat("\x00", 200)},
			seed{target(typ), "hostile-ones", strings.Repeat("\xff", 200)},
		)
	}
	empties := ""
	for typ := range 256 {
		empties += string([]byte{byte(255 - typ), 0}) // unknown types first, they are skipped
	}
	return append(all,
		seed{"FuzzPayload", "golden-all", payload},
		seed{"FuzzPayload", "golden-cut", payload[:len(payload)-1]},
		seed{"FuzzPayload", "hostile-empties", empties},
		seed{"FuzzPayload", "hostile-huge", "\x05" + strings.Repeat("\xff", 9) + "\x01"},
		seed{"FuzzPayload", "hostile-ones", strings.Repeat("\xff", 200)},
		seed{"FuzzPayload", "hostile-frame-max", "\x0b\x80\x80\x40\x0e"},
		seed{"FuzzFrameHeader", "golden-target", "\x00\x01\x00\x00"},
		seed{"FuzzFrameHeader", "golden-max", "\x00\x10\x00\x00"},
		seed{"FuzzFrameHeader", "hostile-above", "\x00\x10\x00\x01"},
		seed{"FuzzFrameHeader", "hostile-zero", "\x00\x00\x00\x00"},
		seed{"FuzzFrameHeader", "hostile-ones", "\xff\xff\xff\xff"},
		seed{"FuzzFrameHeader", "hostile-cut", "\x00\x00\x01"},
	)
}

func addSeeds(f *testing.F) {
	for _, s := range seeds() {
		if s.target == f.Name() {
			f.Add([]byte(s.bytes))
		}
	}
}

// corpus returns the seeds of a target by their names.
func corpus(target string) map[string][]byte {
	all := map[string][]byte{}
	for _, s := range seeds() {
		if s.target == target {
			all[target+"/"+s.name] = []byte(s.bytes)
		}
	}
	return all
}

// Each type has a target and each target has seeds, neither more nor less.
func TestEveryFuzzTargetHasSeeds(t *testing.T) {
	source, err := os.ReadFile("fuzz_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var targets []string
	for typ := wire.TypePing; typ.Known(); typ++ {
		targets = append(targets, target(typ))
	}
	targets = append(targets, "FuzzPayload", "FuzzFrameHeader")
	for _, name := range targets {
		if !bytes.Contains(source, []byte("\nfunc "+name+"(f *testing.F)")) {
			t.Errorf("no fuzz target %s", name)
		}
		if len(corpus(name)) < 3 {
			t.Errorf("%s: fewer than 3 seeds", name)
		}
	}
	for _, s := range seeds() {
		if !slices.Contains(targets, s.target) {
			t.Errorf("%s: seeds without a target", s.target)
		}
	}
}

func FuzzCongested(f *testing.F) { fuzzBody(f, wire.TypeCongested) }
