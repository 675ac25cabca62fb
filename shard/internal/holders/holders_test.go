package holders

import (
	"slices"
	"testing"
)

func TestCopiesAreWholeOnlyIfNoAbsentMemberCanHaveMore(t *testing.T) {
	open := []Copy{{Disk: 1, Complete: true, Next: []uint64{2}}}
	for name, c := range map[string]struct {
		copies    []Copy
		absent    List
		strangers bool
		want      Verdict
	}{
		"all named holders are back": {
			[]Copy{{1, true, []uint64{2}}, {2, false, []uint64{1}}}, List{{Disk: 3}, {Disk: 4}}, true, Whole,
		},
		"a named holder names an absent one": {
			[]Copy{{1, true, []uint64{2}}, {2, false, []uint64{3}}}, List{{Disk: 3}, {Disk: 4}}, false, Wait,
		},
		"only a copy that nobody names has an absent one": {
			[]Copy{{1, true, nil}, {2, false, []uint64{3}}}, List{{Disk: 3}, {Disk: 4}}, false, Whole,
		},
		"one is absent":                      {open, List{{Disk: 2}}, false, Whole},
		"one is absent that was alone":       {open, List{{Disk: 2, Alone: true}}, false, Wait},
		"two are absent":                     {open, List{{Disk: 2}, {Disk: 3}}, false, Wait},
		"one of two is behind":               {open, List{{Disk: 2}, {Disk: 3, Behind: true}}, false, Whole},
		"all are behind":                     {open, List{{Disk: 2, Behind: true}, {Disk: 3, Behind: true}}, false, Whole},
		"one of two is given up":             {open, List{{Disk: 2}, {Disk: 3, GivenUp: true}}, false, Wait},
		"both are given up":                  {open, List{{Disk: 2, GivenUp: true}, {Disk: 3, GivenUp: true}}, false, Partial},
		"one that was alone is given up":     {open, List{{Disk: 2, Alone: true, GivenUp: true}}, false, Partial},
		"a member without a disk may be out": {open, nil, true, Wait},
	} {
		if got := Judge(c.copies, c.absent, c.strangers); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

func TestTwoViewsOfAHolderMergeAlikeInEitherOrder(t *testing.T) {
	for name, c := range map[string]struct{ one, other, want Holder }{
		"one knows that it was alone": {Holder{Alone: true}, Holder{}, Holder{Alone: true}},
		"one has given it up":         {Holder{GivenUp: true}, Holder{}, Holder{GivenUp: true}},
		"one has gone on without it":  {Holder{Behind: true}, Holder{}, Holder{}},
		"one has not seen it":         {Holder{Unseen: true}, Holder{}, Holder{}},
		"both agree":                  {Holder{Behind: true, Unseen: true}, Holder{Behind: true, Unseen: true}, Holder{Behind: true, Unseen: true}},
		"it has returned since":       {Holder{Epoch: 1, GivenUp: true, Zone: "a"}, Holder{Epoch: 2, Zone: "b"}, Holder{Epoch: 2, Zone: "b"}},
		"an earlier run was alone":    {Holder{Epoch: 1, Alone: true}, Holder{Epoch: 2}, Holder{Epoch: 2, Alone: true}},
		"one has only read its fact":  {Holder{Epoch: 1}, Holder{Epoch: 2, Behind: true, Unseen: true}, Holder{Epoch: 2}},
	} {
		for _, views := range [][]List{{{c.one}, {c.other}}, {{c.other}, {c.one}}} {
			if got := Absent(nil, views...); !slices.Equal(got, List{c.want}) {
				t.Errorf("%s: got %+v, want %+v", name, got, c.want)
			}
		}
	}
}

func TestAbsentHoldersAreThoseOfAllListsInTheOrderOfTheirNames(t *testing.T) {
	a, b, present := Holder{Disk: 3, Name: "a"}, Holder{Disk: 2, Name: "b"}, Holder{Disk: 1, Name: "c"}
	if got := Absent([]uint64{present.Disk}, List{b, present}, List{a, b}); !slices.Equal(got, List{a, b}) {
		t.Errorf("got %+v", got)
	}
}
