package shard

import (
	"encoding/hex"
	"reflect"
	"testing"
)

func exampleChange() change {
	d := dot{Writer: 1, N: 2}
	return change{receipt{d, 6, 7}, "k", recordOf(version{d, 3, 4, "v"}), 5}
}

// The encodings are part of the protocol between releases.
func TestEncodingsAreStable(t *testing.T) {
	state := newReplica()
	state.apply(exampleChange())
	const one, five, record = "0000000000000001", "0000000000000005", "0d" + "0000000000000001" + "0203040176"
	checkEncoding(t, requestCodec, requests{1, []request{{5, 2, opSwap, "k", "t", "v", term{8, 5}}}}, one+five+"0202"+"016b"+"0174"+"0176"+five+"08")
	checkEncoding(t, responseCodec, []response{{statusFull, "t", "v"}}, "0105"+"0174"+"0176")
	checkEncoding(t, batchCodec, batch{1, []part{{9, term{8, 5}, []change{exampleChange()}}}}, one+five+"080901"+one+five+"020607"+"016b"+record)
	checkEncoding(t, replicaCodec, state, "010101"+one+"02"+five+one+"020607"+"016b"+record)
}

func checkEncoding[T any](t *testing.T, c codec[T], value T, want string) {
	t.Helper()
	encoded := c.write(nil, value)
	if got := hex.EncodeToString(encoded); got != want {
		t.Errorf("%T is %s, want %s", value, got, want)
	}
	if decoded, err := c.Decode(encoded); err != nil || !reflect.DeepEqual(decoded, value) {
		t.Errorf("%+v decodes as %+v, %v", value, decoded, err)
	}
	for n := range encoded {
		if _, err := c.Decode(encoded[:n]); err == nil && n != 8 { // a batch or a bundle may be empty
			t.Errorf("%d bytes of a %T decode", n, value)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(batchCodec.write(nil, batch{1, []part{{changes: []change{exampleChange()}}}}))
	f.Fuzz(func(_ *testing.T, b []byte) { // must neither panic nor hang
		_, _ = requestCodec.Decode(b)
		_, _ = responseCodec.Decode(b)
		_, _ = batchCodec.Decode(b)
		_, _ = replicaCodec.Decode(b)
	})
}
