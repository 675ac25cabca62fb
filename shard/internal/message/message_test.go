package message

import (
	"encoding/hex"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func exampleBatch() Batch {
	d := replica.Dot{Writer: 1, N: 2}
	item := replica.NewItem("k", replica.Version{Dot: d, Written: 3, Expires: 4}, []byte("v"))
	return Batch{Parts: []Part{{9, Term{8, 5}, []replica.Change{{Dedup: replica.Dedup{Dot: d, Seq: 6, Written: 7}, Item: item, Session: 5}}}}}
}

// The encodings are part of the protocol between releases.
func TestEncodingsAreStable(t *testing.T) {
	const one, five = "0000000000000001", "0000000000000005"
	const request, change = five + "0202" + "016b" + "0174" + "0176" + five + "08", one + five + "020607" + "016b" + "0d" + one + "0203040176"
	q := Request{
		Session: 5, Seq: 2, Op: Swap, Key: "k", Version: "t", Value: []byte("v"), Promised: Term{8, 5},
		Shard: 9, Flags: Removes, Expiry: At(1), Token: 4, Follower: 6, Name: "n", Seen: replica.Vector{1: 2}, Patience: 7,
	}
	r := Response{Status: Full, Version: "t", Value: "v", Dot: replica.Dot{Writer: 1, N: 2}, Expires: 4, Forgets: true}
	b := exampleBatch()
	b.Saved, b.Parts[0].Changes[0].Result = 3, "r"
	check(t, q, (*Request).AppendTo, ReadRequest, request+"0901030406"+"016e"+"07"+"01"+one+"02")
	check(t, r, (*Response).AppendTo, ReadResponse, "05"+"0174"+"0176"+one+"020402")
	check(t, b, (*Batch).AppendTo, ReadBatch, "03"+five+"080901"+change+"0172")
	scan := Request{Op: Scan, Value: []byte{}, Shard: 9, Token: 4, Targets: []Target{{9, Term{8, 5}}}}
	const zero = "0000000000000000"
	check(t, scan, (*Request).AppendTo, ReadRequest, zero+"000c"+"000000"+zero+"00"+"0900000400"+"00"+"0000"+"01"+five+"0809")
	check(t, Response{Dots: "d"}, (*Response).AppendTo, ReadResponse, "000000"+zero+"000004"+"0164")
	if LoadIt != 14 {
		t.Errorf("the last status has the number %d", LoadIt)
	}
}

// The names in JSON are part of the protocol too, and some differ from those in Go.
func TestNamesInJSONAreStable(t *testing.T) {
	promise := Promise{Granted: true, Complete: true, Seen: replica.Vector{1: 2}, Writer: replica.Dot{Writer: 1, N: 2}, Saved: true, Next: []uint64{3}}
	for _, c := range []struct {
		value any
		want  string
	}{
		{
			Promises{Shards: []Promise{promise}, MayHaveHadKeys: true, Disk: 3},
			`{"Shards":[{"Granted":true,"Seen":{"1":2},"Complete":true,"Pen":{"Writer":1,"N":2},"Saved":true,"Next":[3]}],"Bereaved":true,"Disk":3}`,
		},
		{Fetch{Claim: Claim{1, Term{2, 3}}, Extended: true}, `{"Shard":1,"Term":{"N":2,"Run":3},"Extended":true}`},
		{place.Status{Disk: 1, Health: place.Failed, NamesNoPeer: true, Keeps: true}, `"Disk":1,"Health":2,"Unaware":true,"Keeps":true}`},
	} {
		if got, err := json.Marshal(c.value); err != nil || !strings.HasSuffix(string(got), c.want) {
			t.Errorf("%T is %s, want %s", c.value, got, c.want)
		}
	}
}

func check[T any](t *testing.T, value T, write func(*T, []byte) []byte, read func(*field.Bytes) T, want string) {
	t.Helper()
	encoded := write(&value, nil)
	if got := hex.EncodeToString(encoded); got != want {
		t.Errorf("%T is %s, want %s", value, got, want)
	}
	in := &field.Bytes{Rest: encoded}
	if decoded := read(in); in.Err != nil || !reflect.DeepEqual(decoded, value) {
		t.Errorf("%+v decodes as %+v, %v", value, decoded, in.Err)
	}
	for n := 2; n < len(encoded); n++ { // a batch may be empty
		in := &field.Bytes{Rest: encoded[:n]}
		if read(in); in.Err == nil {
			t.Errorf("%d bytes of a %T decode", n, value)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(new(exampleBatch()).AppendTo(nil))
	f.Add(new(Request{Op: Scan, Targets: []Target{{9, Term{8, 5}}}}).AppendTo(nil))
	f.Add(new(Response{Dots: "d"}).AppendTo(nil))
	f.Fuzz(func(_ *testing.T, b []byte) { // must neither panic nor hang
		ReadRequest(&field.Bytes{Rest: b})
		ReadResponse(&field.Bytes{Rest: b})
		ReadBatch(&field.Bytes{Rest: b})
	})
}

func FuzzDigest(f *testing.F) {
	const shards = 16
	f.Add(new(Digest{Resets: []Reset{{3, Withheld, "n1"}}, Shards: []int{0, 15}, HasMore: true}).Response().Version)
	f.Fuzz(func(t *testing.T, text string) {
		d, err := ReadDigest(&Response{Version: text}, shards)
		if err != nil {
			return
		}
		named := slices.Clone(d.Shards)
		for _, reset := range d.Resets {
			named = append(named, reset.Shard)
		}
		if slices.ContainsFunc(named, func(shard int) bool { return shard < 0 || shard >= shards }) {
			t.Errorf("%+v names a shard that does not exist", d)
		}
		if again, err := ReadDigest(new(d.Response()), shards); err != nil || !reflect.DeepEqual(again, d) {
			t.Errorf("%+v has become %+v, %v", d, again, err)
		}
	})
}
