package sketch

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// A gist estimates the number of symbols well enough that one answer finds the difference. For
// 1,000 differences that answer takes about 60 kB.
func TestAGistTellsHowManySymbolsWillDo(t *testing.T) {
	testsize.Slow(t)
	shared := items(common, 1_000)
	for _, differ := range [][2]int{{300, 0}, {500, 500}, {0, 1_000}, {5_000, 5_000}} {
		all := differ[0] + differ[1]
		for trial := range 10 {
			key := Key{byte(trial)}
			peer, own := encoderOf(key, 3*all, shared, items(theirs, differ[0])), encoderOf(key, 3*all, shared, items(ours, differ[1]))
			gist := own.AppendGist(nil, 1052)
			var d Decoder
			if err := d.AddGist(gist); err != nil || len(gist) > 1052 {
				t.Fatalf("gist of %d bytes: %v", len(gist), err)
			}
			_, need := d.Decode(peer)
			if need > all*12/5 {
				t.Errorf("%d and %d differ, %d symbols wanted", differ[0], differ[1], need)
			}
			d = Decoder{}
			if err := d.Add(peer.AppendRun(nil, 0, 0, need)); err != nil {
				t.Fatal(err)
			}
			if _, more := d.Decode(own); more > 0 {
				t.Errorf("%d and %d differ, %d symbols were too few", differ[0], differ[1], need)
			}
		}
	}
}

func TestAFewDifferencesAreInTheGist(t *testing.T) {
	own, peer := encoderOf(Key{}, gistMax, items(common, 1_000), items(ours, 5)), encoderOf(Key{}, gistMax, items(common, 1_000), items(theirs, 5))
	var d Decoder
	if err := d.AddGist(peer.AppendGist(nil, 1052)); err != nil {
		t.Fatal(err)
	}
	if diff, need := d.Decode(own); need != 0 || !diff.equal(items(theirs, 5), items(ours, 5)) {
		t.Errorf("found %d and %d, %d symbols wanted", len(diff.Theirs), len(diff.Ours), need)
	}
}

func TestGistsThatAreNoneAreRefused(t *testing.T) {
	gist := encoderOf(Key{}, gistMax, items(common, 10)).AppendGist(nil, 500)
	later := slices.Clone(gist)
	later[4] = 1 // the run does not begin at 0
	for name, b := range map[string][]byte{"nothing": nil, "no run": gist[:1], "a run cut short": gist[:runHeaderSize+SymbolSize], "a later run": later} {
		if err := new(Decoder).AddGist(b); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	for size := range 100 {
		if got := encoderOf(Key{}, gistMax, items(common, 10)).AppendGist(nil, size); len(got) > max(size, 1+runHeaderSize) {
			t.Errorf("%d bytes, want %d", len(got), size)
		}
	}
}
