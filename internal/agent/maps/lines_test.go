package maps

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"golang.org/x/text/encoding/unicode"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/shard"
)

const listEnd = `{"complete":true}` + "\n"

// readAll describes the entries of a batch, and returns the error that has ended it.
func readAll(from io.Reader) (string, error) {
	var all []string
	for e, err := range ReadLines(from) {
		if err != nil {
			return strings.Join(all, " "), err
		}
		text := e.Key + "=" + string(e.Value)
		if !e.Expires.IsZero() {
			text += e.Expires.UTC().Format("@15:04")
		}
		all = append(all, text)
	}
	return strings.Join(all, " "), nil
}

func TestABatchReadsTheSameHoweverItWasSaved(t *testing.T) {
	const a, b = `{"key":"a","value":"é\n"}`, `{"key":"b","value":"","expires":"2030-01-01T12:00:00Z"}`
	const clean = a + "\n" + b + "\n"
	var pretty bytes.Buffer
	errPretty := json.Indent(&pretty, []byte("["+a+","+b+"]"), "", "\t")
	utf16, errUTF16 := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(clean)
	if err := errors.Join(errPretty, errUTF16); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"clean":           clean,
		"CRLF":            strings.ReplaceAll(clean, "\n", "\r\n"),
		"a BOM":           "\ufeff" + clean,
		"UTF-16":          utf16,
		"no last newline": a + "\n" + b,
		"blank lines":     "\n" + a + "\n \n\n" + b + "\n\n",
		"an array":        "[" + a + "," + b + "]",
		"two arrays":      "[" + a + "]\n[]\n[" + b + "]\n",
		"pretty-printed":  pretty.String(),
		"two pages":       a + `{"complete":false,"count":1,"next":"a"}` + b + `{"complete":true,"count":1}`,
		"other spellings": `{"value":{"base64":"w6kK"},"expires":null,"k\u0065y":"a","etag":null,"concurrent":2}` + strings.Replace(b, "T12:00:00Z", " 14:00:00.0+02:00", 1),
	} {
		for _, from := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
			if got, err := readAll(from); got != "a=é\n b=@12:00" || err != nil {
				t.Errorf("%s: %q with the error %v", name, got, err)
			}
		}
	}
}

func TestABadLineHasItsNumberAndItsCause(t *testing.T) {
	const good = `{"key":"a","value":"1"}`
	for bad, want := range map[string]string{
		`{"key": "cut off`:         "malformed JSON",
		`{"key":"b","value":"2"`:   "malformed JSON",
		`{"key":"b","value":"2",}`: "malformed JSON",
		`b=2`:                      "malformed JSON",
		`"b"`:                      "want an object",
		`{}`:                       "no key",
		`{"key":"b"}`:              "no value",
		`{"key":"","value":"2"}`:   "the key is empty",
		`{"key":7,"value":"2"}`:    `"key": want a string`,

		`{"key":"b","value":null}`:                          `"value": want a string`,
		`{"key":"b","value":{"items":2}}`:                   "put its text in a string",
		`{"key":"b","value":{"base64":"Mg==","items":2}}`:   "put its text in a string",
		`{"key":"b","value":{"base64":"?"}}`:                "illegal base64",
		`{"key":"b","value":"2","value":"3"}`:               "duplicate",
		`{"key":"b","value":"\ud800"}`:                      "surrogate",
		`{"key":"b","value":"2","etag":7}`:                  `"etag": want a string or null`,
		`{"key":"b","value":"2","ttl":"1h"}`:                `"ttl": no such field`,
		`{"key":"b","flags":0,"value":"Mg=="}`:              `"flags": no such field`,
		`{"key":"b","value":"2","expires":"2030-01-01"}`:    "RFC 3339",
		`{"key":"b","value":"2","expires":1893456000}`:      "RFC 3339",
		`{"complete":false,"count":1,"error":"keys are x"}`: `the listing is incomplete: "keys are x"`,
		`{"key":"b","value":"` + "\xe9" + `"}`:              "neither UTF-8",

		`{"key":"` + strings.Repeat("k", shard.KeyMax+1) + `","value":""}`:    "the key is longer",
		`{"key":"b","value":"` + strings.Repeat("v", shard.ValueMax+1) + `"}`: "the value is longer",
		`{"key":"b","value":"` + strings.Repeat("v", lineMax) + `"}`:          "the entry is longer",
	} {
		got, err := readAll(strings.NewReader(good + "\r\n\r\n" + bad + "\r\n" + good))
		line, isBad := errors.AsType[*LineError](err)
		if got != "a=1" || !isBad || line.Line != 3 || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: %q with the error %v, want %q", bad, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"[" + good + ",{}]":       "line 1 (entry 2 of the array): the entry has no key",
		"[" + good + ",[]]":       "line 1 (entry 2 of the array): want an object",
		"[\n" + good + ",\n{\n}]": "line 3 (entry 2 of the array): the entry has no key",
		"[\n" + good:              "line 2 (entry 2 of the array): the input ends too early",
		good + "\n" + good[:9]:    "line 2: the input ends too early",
	} {
		if got, err := readAll(strings.NewReader(text)); got != "a=1" || !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%q: %q with the error %v, want %q", text, got, err, want)
		}
	}
}

func TestTheLinesOfAListingNeedItsLastLine(t *testing.T) {
	const listed, plain = `{"key":"a","value":"1","etag":"\"x\""}` + "\n", `{"key":"a","value":"1"}` + "\n"
	for text, want := range map[string]string{
		listed + listed + listEnd:                         "<nil>",
		listed + listEnd + plain:                          "<nil>",
		listed + listed + `{"complete":false,"next":"a"}`: "<nil>",
		"[" + listed + "," + listed + "]":                 "<nil>",
		plain + plain:                                     "<nil>",

		listed + listed:             "line 3: the listing lacks its last line",
		listed + plain:              "line 3: the listing lacks its last line",
		listed + listEnd + listed:   "line 4: the listing lacks its last line",
		"[" + listed + "," + listed: "line 2 (entry 3 of the array): the input ends too early",
	} {
		if got, err := readAll(strings.NewReader(text)); got != "a=1 a=1" || !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%q: %q with the error %v, want %q", text, got, err, want)
		}
	}
}

func TestAFailedReadIsNeitherABadLineNorTheEnd(t *testing.T) {
	const text = `{"key":"a","value":"1"}` + "\n" + `{"key":"b","value":{"base64":"Mg=="}}`
	for _, broken := range []error{errors.New("broken"), io.ErrUnexpectedEOF} {
		for cut := range len(text) + 1 {
			_, err := readAll(io.MultiReader(strings.NewReader(text[:cut]), iotest.ErrReader(broken)))
			if _, isBad := errors.AsType[*LineError](err); isBad || !errors.Is(err, broken) {
				t.Errorf("after %d bytes, %q has become %v", cut, broken, err)
			}
		}
	}
}

func FuzzALineIsTheJSONOfItsEntryAndReadsBack(f *testing.F) {
	f.Add("", []byte{}, int64(0))
	f.Add("\xff\"", []byte("<é\u2028\u2029\\\n\x7f"), int64(1893456000_000001))
	f.Add(strings.Repeat("\x01", shard.KeyMax), make([]byte, shard.ValueMax), int64(1))
	f.Fuzz(func(t *testing.T, key string, value []byte, micros int64) {
		if len(key) > shard.KeyMax || len(value) > shard.ValueMax {
			t.Skip()
		}
		e := shard.Entry[[]byte]{Key: key, Value: append([]byte{}, value...), Found: true, Version: "a-_9"}
		if micros > 0 {
			e.Expires = time.UnixMicro(micros % (1 << 56)).UTC()
		}
		line := AppendLine(nil, &e, false)
		var got api.MapEntry
		want := api.MapEntry{Key: api.Bytes(key), Value: e.Value, Expires: e.Expires, ETag: `"a-_9"`}
		if err := json.Unmarshal(line, &got); err != nil || !reflect.DeepEqual(got, want) || bytes.ContainsAny(line[:len(line)-1], "\n\u2028\u2029") {
			t.Errorf("the line is %.200q, with the error %v", line, err)
		}
		count := 0
		for read, err := range ReadLines(bytes.NewReader(append(bytes.Repeat(line, 2), listEnd...))) {
			count++
			if err != nil || !reflect.DeepEqual(read, e) {
				t.Errorf("%.200q reads back with the error %v", line, err)
			}
		}
		if count != 2 {
			t.Errorf("two lines have %d entries", count)
		}
	})
}

func BenchmarkLines(b *testing.B) {
	e := shard.Entry[[]byte]{Key: "user-123456", Value: []byte(`{"cart":"` + strings.Repeat("x", 89) + `"}`), Found: true, Version: "AAAAAAAAAAAAAAAAAAAAAA"}
	line := AppendLine(nil, &e, false)
	b.Run("append", func(b *testing.B) {
		for b.Loop() {
			line = AppendLine(line[:0], &e, false)
		}
	})
	b.Run("read 1000", func(b *testing.B) {
		lines := append(bytes.Repeat(line, 1000), listEnd...)
		for b.Loop() {
			for _, err := range ReadLines(bytes.NewReader(lines)) {
				if err != nil {
					b.Fatal(err)
				}
			}
		}
	})
}

func FuzzABatchReadsTheSameInPieces(f *testing.F) {
	f.Add(`{"key":"a","value":"1","etag":"\"x\"","expires":"2030-01-01T00:00:00Z"}` + "\r\n" + listEnd)
	f.Add(`[{"key":"a","value":{"base64":"Mg=="}}, {"key":"b","value":null}]`)
	f.Fuzz(func(t *testing.T, text string) {
		want, wantErr := readAll(strings.NewReader(text))
		got, err := readAll(iotest.OneByteReader(strings.NewReader(text)))
		if (err == nil) != (wantErr == nil) || (err == nil && got != want) {
			t.Errorf("it reads as %q and %v, but byte by byte as %q and %v", want, wantErr, got, err)
		}
	})
}
