package codec

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

// A generator makes random types, and values of them that have no fault.
type generator struct{ *rand.Rand }

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

var leaves = [][]any{
	{true, false},
	{0, -7, 1 << 30},
	{int64(0), int64(1 << 53)},
	{uint8(0), uint8(200)},
	{0.0, 0.1, 1e21, -1e-7},
	{float32(0), float32(0.1)},
	{"", "tea", "<a & b>\u2028\x00\"", "é\ufffd😀"},
	{[]byte(nil), []byte{}, []byte("\xff\x00")},
	{[2]byte{}, [2]byte{1, 255}},
	{time.Time{}, time.Unix(1e9, 5).UTC()},
	{time.Duration(0), time.Minute},
	{json.Number("1"), json.Number("1.50")},
	{json.RawMessage(nil), json.RawMessage(` { "a" : ["<", 1.0] }`)},
	{netip.Addr{}, netip.IPv6Loopback()},
	{(*big.Int)(nil), big.NewInt(-5)},
	{struct{}{}},
	{total{}, total{3}},
}

func (g generator) typ(depth int) reflect.Type {
	if depth == 0 {
		return reflect.TypeOf(pick(g, leaves...)[0])
	}
	switch g.IntN(9) {
	case 0:
		return g.typ(0)
	case 1:
		return reflect.TypeFor[any]()
	case 2:
		return reflect.PointerTo(g.typ(depth - 1))
	case 3:
		return reflect.SliceOf(g.typ(depth - 1))
	case 4:
		return reflect.ArrayOf(g.IntN(3), g.typ(depth-1))
	case 5:
		return reflect.MapOf(reflect.TypeOf(pick[any](g, "", 0, netip.Addr{})), g.typ(depth-1))
	}
	fields := []reflect.StructField{{Name: "First", Type: g.typ(depth - 1)}}
	tags := []string{"", "-", "-,", "a", "A", "<b>", "f1", ",omitempty", ",omitzero", "c,omitempty,omitzero", ",string", ",unheard"}
	g.Shuffle(len(tags), func(i, j int) { tags[i], tags[j] = tags[j], tags[i] })
	for i, tag := range tags[:g.IntN(4)] { // two fields with one name would be a fault
		fields = append(fields, reflect.StructField{Name: fmt.Sprint("F", i), Type: g.typ(depth - 1), Tag: reflect.StructTag(`json:"` + tag + `"`)})
	}
	return reflect.StructOf(fields)
}

func (g generator) value(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	for _, choices := range leaves {
		if reflect.TypeOf(choices[0]) == t {
			return reflect.ValueOf(pick(g, choices...))
		}
	}
	switch kind := t.Kind(); {
	case kind == reflect.Struct:
		for i := range t.NumField() {
			v.Field(i).Set(g.value(t.Field(i).Type))
		}
	case kind == reflect.Array:
		for i := range t.Len() {
			v.Index(i).Set(g.value(t.Elem()))
		}
	case g.IntN(5) == 0: // nil
	case kind == reflect.Interface:
		v.Set(g.value(g.typ(1)))
	case kind == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		v.Elem().Set(g.value(t.Elem()))
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 0, 0))
		for range g.IntN(3) {
			v.Set(reflect.Append(v, g.value(t.Elem())))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range g.IntN(3) {
			v.SetMapIndex(g.value(t.Key()), g.value(t.Elem()))
		}
	}
	return v
}

// A type that is made at run time cannot be a type argument. The test therefore encodes each value in an interface, and
// also runs the checks that Encode would run for its own type.
func TestValuesWithoutFaultsAreEncodedAsByEncodingJSON(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(testseed.Shift(uint64(1)), 0))}
	for range 400 {
		typ := g.typ(3)
		for range 3 {
			v := g.value(typ).Interface()
			accepted(t, v)
			text, _ := json.Marshal(v)
			errDecode := json.Unmarshal(text, reflect.New(typ).Interface())
			if f := (checker{}).check(reflect.ValueOf(v), shapeOf(typ)); (f != nil) != (errDecode != nil) {
				t.Fatalf("%v: %s has the fault %v, and decoding it returns %v", typ, text, f, errDecode)
			}
			known := parse(text)
			known.attach(parse(text), shapeOf(typ), false)
			if got := known.write(nil); string(got) != string(text) {
				t.Fatalf("%v: %s has become %s", typ, text, got)
			}
		}
	}
}

func TestTheStoredFieldsAreThoseOfEncodingJSON(t *testing.T) {
	type Deep struct {
		left
		Deep, Shadowed int
	}
	type Tagged struct {
		Other int `json:"N"`
	}
	type Loop struct {
		*Loop
		L int
	}
	type Count int
	for _, v := range []any{
		struct {
			Deep
			Shadowed string
			Count
		}{},
		struct {
			left
			right
			Loop
		}{},
		struct {
			left
			Tagged
			base `json:"base"`
		}{},
		struct {
			A base           `json:",embed"`
			B map[string]int `json:",embed"`
		}{},
	} {
		text, _ := json.Marshal(v)
		var want map[string]any
		if err := json.Unmarshal(text, &want); err != nil {
			t.Fatal(err)
		}
		got := slices.Sorted(maps.Keys(shapeOf(reflect.TypeOf(v)).byName))
		if !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
			t.Errorf("the fields of %s are %q", text, got)
		}
	}
}

// Whatever is stored, DecodeAll agrees with encoding/json, and the unknown fields do not change the known ones.
func FuzzDecodeAll(f *testing.F) {
	for _, text := range []string{
		`null`, `{`, `{"Note":1}`, `{"X":1,"Note":1}`, `{"note":"a","Note":"b"}`, ` {"\u0058" : [1, {"a":"\ud800"}], "X":2} `, "{\"\xff\":\"\xff\"}",
		`{"Items":[{"SKU":"a","X":1},{}],"Items":[null],"Ship":{"X":1},"Ship":null,"Bill":{"X":1},"Rooms":{"01":{"X":1}},"Renamed":{"Old":"a","X":1}}`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var c JSON[cart]
		var want cart
		errWant := json.Unmarshal(text, &want)
		got, unknown, err := c.DecodeAll(text)
		if fmt.Sprint(err) != fmt.Sprint(errWant) || !reflect.DeepEqual(got, want) {
			t.Fatalf("DecodeAll = %v, %v; want %v, %v", got, err, want, errWant)
		}
		plain, _ := c.Encode(got)
		carried, err := c.EncodeWith(got, unknown)
		if err == nil && string(c.recode(carried)) != string(c.recode(plain)) {
			t.Fatalf("%s has become %s", plain, carried)
		}
	})
}

func BenchmarkCodec(b *testing.B) {
	type order struct {
		User  string
		When  time.Time
		Items []item
	}
	benchmark(b, "struct", order{"ann", time.Unix(1e9, 0).UTC(), []item{{"tea", 1}, {"milk", 2}, {"bread", 3}}})
	benchmark(b, "any", map[string]any{"user": "ann", "visits": 17, "admin": true, "tags": []any{"a", "b"}})
	for _, size := range []int{10, 1000, 100000} {
		stored := []byte("[")
		for i := range size {
			stored = fmt.Appendf(stored, `{"SKU":"s%d","Qty":1,"X":%d},`, i, i)
		}
		stored[len(stored)-1] = ']'
		b.Run(fmt.Sprint("unknown/", size), func(b *testing.B) {
			for b.Loop() {
				items, unknown, _ := JSON[[]item]{}.DecodeAll(stored)
				slices.Reverse(items)
				items[0].Qty++
				if _, err := (JSON[[]item]{}).EncodeWith(items, unknown); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func benchmark[T any](b *testing.B, name string, value T) {
	var c JSON[T]
	text, _ := c.Encode(value)
	run := func(call string, f func()) {
		b.Run(name+"/"+call, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				f()
			}
		})
	}
	run("json.Marshal", func() { _, _ = json.Marshal(value) })
	run("Encode", func() { _, _ = c.Encode(value) })
	run("json.Unmarshal", func() { _ = json.Unmarshal(text, new(T)) })
	run("DecodeAll", func() { _, _, _ = c.DecodeAll(text) })
}
