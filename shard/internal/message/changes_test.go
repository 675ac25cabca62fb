package message

import (
	"encoding/hex"
	"reflect"
	"testing"
)

func TestDigestHasAStableEncodingAndNamesOnlyShardsThatExist(t *testing.T) {
	d := Digest{Resets: []Reset{{3, Withheld, "n"}}, Shards: []int{7}, Items: "i", HasMore: true}
	r := d.Response()
	if got := hex.EncodeToString([]byte(r.Version)); got != "01"+"01"+"0302016e"+"0107" || r.Value != "i" {
		t.Errorf("the digest is %s", got)
	}
	if got, err := ReadDigest(&r, 8); err != nil || !reflect.DeepEqual(got, d) {
		t.Errorf("it decodes as %+v, %v", got, err)
	}
	if _, err := ReadDigest(&r, 7); err == nil {
		t.Error("a shard that does not exist is accepted")
	}
	for length := range len(r.Version) {
		if _, err := ReadDigest(&Response{Version: r.Version[:length]}, 8); err == nil {
			t.Errorf("the first %d bytes are accepted", length)
		}
	}
}
