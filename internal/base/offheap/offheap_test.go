package offheap

import (
	"encoding/binary"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// modeled is a buffer with a slice that has the same bytes.
type modeled struct {
	Buffer
	want []byte
}

func (m *modeled) resize(length int, fill byte) {
	m.Resize(length)
	kept := min(length, len(m.want))
	added := strings.Repeat(string(rune(fill)), length-kept)
	m.Write(kept, added)
	m.want = append(m.want[:kept], added...)
}

func (m *modeled) drawRange(t *rapid.T) (at, length int) {
	at = rapid.IntRange(0, len(m.want)).Draw(t, "at")
	return at, rapid.IntRange(0, len(m.want)-at).Draw(t, "length")
}

func buffersAgreeWithSlices(t *rapid.T) {
	all := make([]modeled, 3)
	draw := func(t *rapid.T) *modeled { return &all[rapid.IntRange(0, len(all)-1).Draw(t, "buffer")] }
	t.Repeat(map[string]func(*rapid.T){
		"resize": func(t *rapid.T) {
			length := rapid.IntRange(0, 4).Draw(t, "pages")*pageBytes + rapid.IntRange(-9, 9).Draw(t, "bytes")
			draw(t).resize(max(0, length), rapid.ByteRange('a', 'z').Draw(t, "fill"))
		},
		"clone": func(t *rapid.T) {
			to, from := draw(t), draw(t)
			clone := from.Clone()
			to.Free()
			to.Buffer, to.want = clone, slices.Clone(from.want)
		},
		"copy": func(t *rapid.T) {
			to, from := draw(t), draw(t)
			if to == from {
				t.Skip()
			}
			at, room := to.drawRange(t)
			source, length := from.drawRange(t)
			to.Copy(at, &from.Buffer, source, min(room, length))
			copy(to.want[at:at+room], from.want[source:source+length])
		},
		"compare": func(t *rapid.T) {
			m, other := draw(t), draw(t)
			at, length := m.drawRange(t)
			from, n := other.drawRange(t)
			own := string(m.want[at : at+length])
			for _, text := range []string{string(other.want[from : from+n]), own, own + "a", own[:length/2]} {
				if got, want := m.Compare(at, length, text), strings.Compare(own, text); got != want {
					t.Fatalf("Compare returns %d, want %d", got, want)
				}
			}
		},
		"": func(t *rapid.T) {
			for i := range all {
				if m := &all[i]; m.Text(0, m.Len()) != string(m.want) {
					t.Fatalf("buffer %d differs from its slice", i)
				}
			}
		},
	})
	for i := range all {
		all[i].Free()
	}
}

func TestBuffersAgreeWithSlices(t *testing.T) {
	rapid.Check(t, buffersAgreeWithSlices)
	if Trim(); Bytes() != 0 {
		t.Errorf("%d bytes are left", Bytes())
	}
}

func TestPagesAreOnTheHeapIfTheProgramLimitsThat(t *testing.T) {
	Trim()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 40))
	rapid.Check(t, buffersAgreeWithSlices)
	if Bytes() != 0 {
		t.Errorf("%d bytes are mapped", Bytes())
	}
}

func TestAVarintMaySpanTwoPages(t *testing.T) {
	var b Buffer
	defer b.Free()
	b.Resize(2 * pageBytes)
	b.Write(pageBytes-1, string(binary.AppendUvarint(nil, 70_000)))
	if n, end := b.Uvarint(pageBytes - 1); n != 70_000 || end != pageBytes+2 {
		t.Errorf("got %d, which ends at %d", n, end)
	}
}

func TestADroppedBufferReturnsItsPages(t *testing.T) {
	kept := new(Buffer)
	kept.Resize(8 * pageBytes)
	kept.Write(0, "kept")
	for range 10 {
		dropped := kept.Clone()
		dropped.Resize(100 * pageBytes)
	}
	for Trim(); Bytes() > 8*pageBytes; Trim() {
		runtime.GC()
	}
	if got := kept.Text(0, 4); got != "kept" {
		t.Errorf("the buffer whose clones were dropped has %q", got)
	}
	kept.Free()
}

func TestFreedMemoryGoesBackToTheSystem(t *testing.T) {
	resident := func() (bytes int) {
		status, _ := os.ReadFile("/proc/self/status")
		_, rest, _ := strings.Cut(string(status), "RssAnon:")
		if _, err := fmt.Sscan(rest, &bytes); err != nil || os.Getenv("GOMEMLIMIT") != "" {
			t.Skip("needs mapped memory on Linux")
		}
		return bytes << 10
	}
	const size = 64 << 20
	var b Buffer
	b.Resize(size)
	for at := 0; at < size; at += pageBytes {
		b.PutUint64(at, 1)
	}
	full := resident()
	b.Free()
	if freed := full - resident(); freed < size*3/4 {
		t.Errorf("the process has shrunk by %d of %d bytes", freed, size)
	}
}

func TestALargePageOfTheSystemStaysWhileAnyPartIsInUse(t *testing.T) {
	c := new(chunk)
	for i := 3; i < 14; i++ {
		c.states[i].isIdle = true
	}
	for _, r := range [][4]int{{3, 14, 4, 12}, {5, 6, 4, 8}, {7, 13, 4, 12}} {
		if from, to := c.systemPages(r[0], r[1], 4); from != r[2] || to != r[3] {
			t.Errorf("%v: got %d to %d", r, from, to)
		}
	}
	if from, to := c.systemPages(12, 14, 4); from < to {
		t.Errorf("pages %d to %d are given back", from, to)
	}
}

func TestTrimKeepsThePagesInUseBetweenFreeOnes(t *testing.T) {
	Trim()
	var kept, freed Buffer
	defer kept.Free()
	const pages = 16
	for n := 2; n <= pages; n++ { // the two take their pages in turns
		kept.Resize(n * pageBytes)
		freed.Resize(n * pageBytes)
	}
	want := strings.Repeat("k", kept.Len())
	kept.Write(0, want)
	freed.Free()
	Trim()
	if kept.Text(0, kept.Len()) != want || freed.Len() != 0 {
		t.Errorf("the buffer in use has changed, or the free one has %d bytes", freed.Len())
	}
}

// Only a system whose pages are larger than ours would show the mistake, by losing the bytes of such a page.
func TestAPageInUseDoesNotCountAsIdle(t *testing.T) {
	Trim()
	var b Buffer
	defer b.Free()
	b.Resize(2 * pageBytes)
	if slices.ContainsFunc(b.pages, func(p page) bool { return p.isIdle }) {
		t.Error("the page could be given back with its neighbors")
	}
}
