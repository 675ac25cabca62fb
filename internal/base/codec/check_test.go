package codec

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type (
	bucket   struct{ tokens, refilled int }
	base     struct{ Owner string }
	hasStats struct{ Stats *bucket }
	chain    struct {
		Next  *chain
		Extra any
	}
	left  struct{ N int }
	right struct{ N int }
)

// color can be written as text, but not read.
type color int

func (c color) MarshalText() ([]byte, error) { return []byte("color " + strconv.Itoa(int(c))), nil }

// rawText is written and read as it is.
type rawText struct{ s string }

func (r rawText) MarshalText() ([]byte, error)  { return []byte(r.s), nil }
func (r *rawText) UnmarshalText(b []byte) error { r.s = string(b); return nil }

// secret writes a field that nothing reads.
type secret struct{ n int }

func (s secret) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `{"n":%d}`, s.n), nil }

// timer chooses the type for its interface.
type timer struct{ Wait fmt.Stringer }

func (t *timer) UnmarshalJSON(text []byte) error {
	var plain struct{ Wait time.Duration }
	err := json.Unmarshal(text, &plain)
	t.Wait = plain.Wait
	return err
}

// exact keeps the numbers in its interface, and sloppy does not.
type (
	exact  struct{ V any }
	sloppy struct{ V any }
)

func (e *exact) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.UseNumber()
	return d.Decode((*struct{ V any })(e))
}

func (s *sloppy) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, (*struct{ V any })(s)) }

// tagged calls encoding/json, which repairs strings. It leaves out two of its fields.
type tagged struct {
	Tags   []string
	Parent *tagged
	Hash   string
}

func (v tagged) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]any{"Tags": v.Tags}) }

const odd = 1<<53 + 1 // the first integer that a float64 cannot hold

func refused[T any](t *testing.T, value T, want string) {
	t.Helper()
	if text, err := (JSON[T]{}).Encode(value); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Encode(%T) = %s, %v; want an error with %q", value, text, err, want)
	}
}

// accepted checks that the value is encoded and decoded as by encoding/json.
func accepted[T any](t *testing.T, value T) {
	t.Helper()
	want, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	var c JSON[T]
	if got, err := c.Encode(value); string(got) != string(want) || err != nil {
		t.Fatalf("Encode(%T) = %s, %v; want %s", value, got, err, want)
	}
	var wantValue T
	if err := json.Unmarshal(want, &wantValue); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Decode(want); !reflect.DeepEqual(got, wantValue) || err != nil {
		t.Fatalf("Decode(%s) = %v, %v; want %v", want, got, err, wantValue)
	}
	got, unknown, err := c.DecodeAll(want)
	if !reflect.DeepEqual(got, wantValue) || unknown.known != nil || err != nil {
		t.Fatalf("DecodeAll(%s) = %v, %v, %v; want %v", want, got, unknown.known, err, wantValue)
	}
}

func TestAStringThatIsNotUTF8IsRefused(t *testing.T) {
	refused(t, "caf\xc3", "the string is not valid UTF-8; use a []byte")
	refused(t, []base{{"ann"}, {"Jos\xe9"}}, "field [1].Owner: the string")
	refused(t, map[string]int{"\xff": 1}, `field ["\xff"]: the map key`)
	refused(t, map[rawText]int{{"\xff"}: 1}, "the map key")
	refused(t, map[string]any{"a": map[string]any{"b": "\xff"}}, `field ["a"]["b"]: the string`)
	refused(t, struct{ T *rawText }{&rawText{"\xff"}}, "field T: the text of codec.rawText")
	refused(t, json.RawMessage("\"\xff\""), "UTF-8")
	refused(t, struct {
		S string `json:",string"`
	}{"\xff"}, "field S: the string")

	refused(t, []tagged{{Tags: []string{"a", "Jos\xe9"}}}, "field [0]: the text of codec.tagged is not valid UTF-8")

	loop := &tagged{Tags: []string{"\ufffd"}, Hash: "\xff\xfe"}
	loop.Parent = loop
	accepted(t, loop)
	accepted(t, "\ufffd <\u2028>")
	accepted(t, []byte("\xff"))
	accepted(t, []json.RawMessage{[]byte(`"\ud83d"`)})
	accepted(t, struct {
		Name   string
		hash   string
		Hidden string `json:"-"`
	}{"a", "\xff", "\xff"})
}

func TestANumberThatWouldBeRoundedIsRefused(t *testing.T) {
	for _, v := range []any{
		int64(odd), int64(-odd), uint64(math.MaxUint64), int64(math.MaxInt64), time.Duration(odd), new(int64(odd)), big.NewInt(odd),
		[]int64{1, odd},
		[1]uint64{odd},
		map[int]int64{1: odd},
		struct{ N int64 }{odd},
		[]any{[]any{int64(odd)}},
		json.RawMessage(`{"a":[9007199254740993]}`),
		json.Number("9007199254740993"), json.Number("0.12345678901234567890123"), json.Number("1e400"), json.Number("1e-400"),
	} {
		refused(t, v, "would be rounded")
		refused(t, chain{Next: &chain{Extra: map[string]any{"id": v}}}, `field Next.Extra["id"]`)
	}
	refused(t, sloppy{int64(odd)}, "the number 9007199254740993 would be rounded")

	for _, v := range []any{
		nil, int64(odd - 1), int64(odd + 1), int64(math.MinInt64), uint64(1 << 63), 1e300, 1.2345678901234567e20, float32(0.1),
		map[int64]bool{odd: true},
		"9007199254740993",
		json.Number("0.1"), json.Number("0.10000000000000001"), json.Number("-1.50E+3"), json.Number("-0"), json.Number("0.0"), json.Number(""), time.Unix(0, 0).UTC(),
		struct {
			N int64 `json:",string"`
		}{odd},
	} {
		accepted(t, v)
		accepted(t, map[string]any{"v": v})
	}
	accepted(t, map[string]int64{"id": odd})
	accepted(t, []json.Number{"9007199254740993"})
	accepted(t, exact{int64(odd)})
}

func TestAFieldThatCannotBeDecodedIsRefused(t *testing.T) {
	type order struct{ Wait fmt.Stringer }
	refused(t, order{time.Second}, "field Wait: a time.Duration cannot be decoded into the interface type fmt.Stringer; use a concrete type")
	refused[fmt.Stringer](t, time.Second, "cannot be decoded")
	refused(t, []error{nil, errors.New("full")}, "field [1]")
	refused(t, struct{ C color }{1}, "field C: codec.color cannot be decoded")
	refused(t, map[color]int{1: 1}, "cannot be decoded")
	refused(t, secret{1}, "cannot be decoded")
	refused(t, struct{ *base }{&base{"ann"}}, "cannot be decoded")
	refused(t, struct{ *big.Int }{big.NewInt(1)}, "cannot be decoded")

	accepted(t, order{})
	accepted(t, order{(*time.Duration)(nil)})
	accepted(t, timer{time.Second})
	accepted[any](t, order{time.Second})
	accepted[any](t, color(1))
	accepted(t, struct{ *base }{})
	accepted(t, struct{ C *color }{})
	accepted(t, map[netip.Addr]rawText{netip.IPv6Loopback(): {"a"}})
}

func TestAStructThatWouldLoseAllItsFieldsIsRefused(t *testing.T) {
	refused(t, bucket{5, 7}, "codec.bucket would be stored without its fields; export them")
	refused(t, map[string][]hasStats{"a": {{}, {&bucket{}}}}, `field ["a"][1].Stats: codec.bucket`)
	refused(t, map[string]any{"err": errors.New("full")}, "errors.errorString")
	refused(t, struct{ N big.Int }{}, "use *big.Int")
	refused(t, &struct{ Hits atomic.Int64 }{}, "field Hits")
	refused(t, struct{ bucket }{}, "without its fields")
	refused(t, &struct {
		sync.Mutex
		n int
	}{}, "without its fields")
	refused(t, struct {
		left
		right
	}{}, "field left.N")

	accepted(t, map[string]struct{}{"a": {}})
	accepted(t, hasStats{})
	accepted(t, &struct{ N big.Int }{*big.NewInt(odd)})
	accepted(t, &struct{ sync.Mutex }{})
	accepted(t, struct{ _ int }{})
	accepted(t, &struct {
		sync.Mutex
		bucket
		Lock  sync.RWMutex
		Stats bucket `json:",omitzero"`
		Cache bucket `json:"-"`
	}{})
	accepted(t, struct {
		Conn chan int `json:"-"`
	}{})
	accepted(t, struct {
		Note string `json:",omitempty"`
	}{})
}

func TestTheErrorsOfEncodingJSONStay(t *testing.T) {
	cycle := &chain{}
	cycle.Extra = cycle
	for _, v := range []any{math.NaN(), make(chan int), json.Number("x")} {
		_, want := json.Marshal(v)
		refused(t, v, want.Error())
	}
	refused(t, cycle, "json:")
}

func TestATypeWithoutFaultsIsNotVisited(t *testing.T) {
	type tree struct {
		When     time.Time
		Addr     netip.Addr
		Amount   *big.Int
		Children map[string][]*tree
	}
	if shapeOf(reflect.TypeFor[tree]()).risky {
		t.Error("each value is checked")
	}
}

func TestTheErrorForAnUnsupportedTypeNamesItsField(t *testing.T) {
	type job struct {
		Name   string
		Cancel func()
	}
	refused(t, job{}, "field Cancel: json: unsupported type: func(); use another type, or exclude the field")
	refused(t, struct{ Jobs []job }{[]job{{}}}, "field Jobs.0.Cancel: ")
}
