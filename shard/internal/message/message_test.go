package message

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func exampleBatch() Batch {
	d := replica.Dot{Writer: 1, N: 2}
	item := replica.NewItem("k", replica.Version{Dot: d, Written: 3, Expires: 4}, []byte("v"))
	return Batch{Parts: []Part{{9, Term{8, 5}, []replica.Change{{Receipt: replica.Receipt{Dot: d, Seq: 6, Written: 7}, Item: item, Lane: 5}}}}}
}

// The encodings are part of the protocol between releases.
func TestEncodingsAreStable(t *testing.T) {
	const one, five = "0000000000000001", "0000000000000005"
	const request, change = five + "0202" + "016b" + "0174" + "0176" + five + "08", one + five + "020607" + "016b" + "0d" + one + "0203040176"
	q := Request{Lane: 5, Seq: 2, Op: Swap, Key: "k", Version: "t", Value: []byte("v"), Promised: Term{8, 5}, IsBasic: true}
	r, b := Response{Status: Full, Version: "t", Value: "v"}, exampleBatch()
	check(t, q, false, (*Request).AppendTo, ReadRequest, request)
	check(t, r, false, (*Response).AppendTo, ReadResponse, "05"+"0174"+"0176")
	check(t, b, false, (*Batch).AppendTo, ReadBatch, five+"080901"+change)

	q.IsBasic, q.Shard, q.Flags, q.Expiry, q.Token, q.Follower, q.Name, q.Seen = false, 9, Removes, At(1), 4, 6, "n", replica.Vector{1: 2}
	q.Patience = 7
	r.Dot, r.Expires, r.Forgets = replica.Dot{Writer: 1, N: 2}, 4, true
	b.Saved, b.Parts[0].Changes[0].Result = 3, "r"
	check(t, q, true, (*Request).AppendTo, ReadRequest, request+"0901030406"+"016e"+"07"+"01"+one+"02")
	check(t, r, true, (*Response).AppendTo, ReadResponse, "05"+"0174"+"0176"+one+"020402")
	check(t, b, true, (*Batch).AppendTo, ReadBatch, "03"+five+"080901"+change+"0172")
}

func check[T any](t *testing.T, value T, extended bool, write func(*T, []byte, bool) []byte, read func(*field.Bytes, bool) T, want string) {
	t.Helper()
	encoded := write(&value, nil, extended)
	if got := hex.EncodeToString(encoded); got != want {
		t.Errorf("%T is %s, want %s", value, got, want)
	}
	in := &field.Bytes{Rest: encoded}
	if decoded := read(in, extended); in.Err != nil || !reflect.DeepEqual(decoded, value) {
		t.Errorf("%+v decodes as %+v, %v", value, decoded, in.Err)
	}
	for n := 2; n < len(encoded); n++ { // a batch may be empty
		in := &field.Bytes{Rest: encoded[:n]}
		if read(in, extended); in.Err == nil {
			t.Errorf("%d bytes of a %T decode", n, value)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(new(exampleBatch()).AppendTo(nil, true), true)
	f.Fuzz(func(_ *testing.T, b []byte, extended bool) { // must neither panic nor hang
		ReadRequest(&field.Bytes{Rest: b}, extended)
		ReadResponse(&field.Bytes{Rest: b}, extended)
		ReadBatch(&field.Bytes{Rest: b}, extended)
	})
}
