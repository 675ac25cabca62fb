package codec

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

type (
	item struct {
		SKU string
		Qty int
	}
	// A line has no field that is named like a key.
	line struct {
		What string
		N    int
	}
	address struct {
		City string `json:",omitempty"`
	}
	cart struct {
		Note    string          `json:",omitempty"`
		Items   []item          `json:",omitempty"`
		Saved   []item          `json:",omitempty"`
		Ship    *address        `json:",omitempty"`
		Bill    address         `json:",omitzero"`
		Rooms   map[int]address `json:",omitempty"`
		Total   *total          `json:",omitempty"`
		Renamed *renamed        `json:",omitempty"`
		Extra   any             `json:",omitempty"`
	}
)

// total has computed fields.
type total struct{ Net int }

func (v total) MarshalJSON() ([]byte, error) {
	if v.Net == 0 {
		return []byte(`{"Net":0}`), nil
	}
	return fmt.Appendf(nil, `{"Net":%d,"Gross":%d}`, v.Net, 2*v.Net), nil
}

// renamed also reads the former name of its field.
type renamed struct{ New string }

func (r *renamed) UnmarshalJSON(text []byte) error {
	var both struct{ Old, New string }
	err := json.Unmarshal(text, &both)
	r.New = cmp.Or(both.New, both.Old)
	return err
}

// sorted sorts its elements when it is decoded.
type sorted []item

func (s *sorted) UnmarshalJSON(text []byte) error {
	err := json.Unmarshal(text, (*[]item)(s))
	slices.SortFunc(*s, func(a, b item) int { return cmp.Compare(a.SKU, b.SKU) })
	return err
}

// merge decodes the stored texts, and checks the result of encoding what f makes of them. If want begins with "!", the rest
// is the field that must have no place.
func merge[T any](t *testing.T, stored []string, f func([]T) T, want string) {
	t.Helper()
	var c JSON[T]
	var values []T
	var all []Unknown
	for _, text := range stored {
		value, unknown, err := c.DecodeAll([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		values, all = append(values, value), append(all, unknown)
	}
	result := f(values)
	for range 2 { // an Unknown can be used again
		got, err := c.EncodeWith(result, all...)
		if field, fails := strings.CutPrefix(want, "!"); fails {
			if !errors.Is(err, ErrNoPlace) || !strings.Contains(err.Error(), ": "+field+";") {
				t.Fatalf("%s has become %s, %v; want no place for %s", stored, got, err, field)
			}
		} else if string(got) != want || err != nil {
			t.Fatalf("%s has become %s, %v; want %s", stored, got, err, want)
		}
	}
}

func update[T any](t *testing.T, stored string, f func(*T), want string) {
	t.Helper()
	merge(t, []string{stored}, func(v []T) T { f(&v[0]); return v[0] }, want)
}

func TestUnknownFieldsStayWithTheirStruct(t *testing.T) {
	note := func(c *cart) { c.Note = "b" }
	update(t, `{"X":18446744073709551617, "Note":"a", "Y":{"a": [1.10, "\u00e9"]}, "Z":""}`, note, `{"Note":"b","X":18446744073709551617,"Y":{"a":[1.10,"\u00e9"]},"Z":""}`)
	update(t, `{"Ship":{"City":"a","X":1}}`, func(c *cart) { c.Ship.City = "b" }, `{"Ship":{"City":"b","X":1}}`)
	update(t, `{"Bill":{"X":1}}`, note, `{"Note":"b","Bill":{"X":1}}`)
	update(t, `{"Bill":{"X":1}}`, func(c *cart) { c.Bill.City = "b" }, `{"Bill":{"City":"b","X":1}}`)
	update(t, `{"Bill":{"City":"a","X":1}}`, func(c *cart) { c.Bill.City = "" }, `{"Bill":{"X":1}}`)
	update(t, `{"Rooms":{"1":{"X":1},"2":{"X":2}}}`, func(c *cart) { c.Rooms[2] = address{"b"} }, `{"Rooms":{"1":{"X":1},"2":{"City":"b","X":2}}}`)
	update(t, `{"Owner":"a","X":1}`, func(v *struct{ base }) { v.Owner = "b" }, `{"Owner":"b","X":1}`)
	update(t, `{"Rooms":{"01":{"X":1}}}`, note, `!Rooms.01`)
}

func TestWhatTheFunctionRemovesDoesNotComeBack(t *testing.T) {
	all := `{"Note":"a","Items":[{"SKU":"a","X":1}],"Ship":{"X":1},"Bill":{"City":"a","X":0},"Rooms":{"1":{"X":1}},"Extra":{"a":1},"X":1}`
	update(t, all, func(c *cart) { *c = cart{} }, `{"X":1}`)
	update(t, all, func(c **cart) { *c = nil }, `null`)
	update(t, `{"Extra":{"a":1,"b":2},"X":1}`, func(c *cart) { delete(c.Extra.(map[string]any), "a") }, `{"Extra":{"b":2},"X":1}`)
	update(t, `{"a":{"X":1},"b":{"X":2}}`, func(m *map[string]address) { *m = map[string]address{"b": {}, "c": {}} }, `{"b":{"X":2},"c":{}}`)
}

func TestANameInAnotherCaseIsKnown(t *testing.T) {
	update(t, `{"note":"a","SHIP":{"city":"a","X":1}}`, func(c *cart) { c.Note, c.Ship.City = "", "b" }, `{"Ship":{"City":"b","X":1}}`)
	update(t, `{"Note":"a","NOTE":"b","X":1}`, func(*cart) {}, `!NOTE`)
}

func TestComputedFieldsAreComputedAgain(t *testing.T) {
	update(t, `{"Net":1,"Gross":2}`, func(v *total) { v.Net++ }, `{"Net":2,"Gross":4}`)
	update(t, `{"Net":1,"Gross":3,"X":1}`, func(v *total) { v.Net++ }, `{"Net":2,"Gross":4,"X":1}`)
	update(t, `{"Net":1,"Gross":2,"X":1}`, func(v *total) { v.Net = 0 }, `{"Net":0,"X":1}`)
	update(t, `{"Net":0,"Gross":0}`, func(v *total) { v.Net = 1 }, `{"Net":1,"Gross":2}`)
}

func TestAnUnmarshalJSONHidesNoField(t *testing.T) {
	update(t, `{"Renamed":{"New":"a","X":1}}`, func(c *cart) { c.Renamed.New = "b" }, `{"Renamed":{"New":"b","X":1}}`)
	update(t, `{"Old":"a","X":1}`, func(r *renamed) { r.New = "" }, `{"New":"","X":1}`)
	update(t, `[{"SKU":"b","X":2},{"SKU":"a","X":1}]`, func(*sorted) {}, `[{"SKU":"a","Qty":0,"X":1},{"SKU":"b","Qty":0,"X":2}]`)
}

// lines turns "a1x b2" into the JSON of two lines, the first with an unknown field.
func lines(short string) string {
	if strings.HasPrefix(short, "!") {
		return short
	}
	var list []string
	for word := range strings.FieldsSeq(short) {
		unknown := ""
		if len(word) > 2 {
			unknown = fmt.Sprintf(`,"X":%q`, strings.Trim(word[2:], "_"))
		}
		list = append(list, fmt.Sprintf(`{"What":"%c","N":%c%s}`, word[0], word[1], unknown))
	}
	return "[" + strings.Join(list, ",") + "]"
}

func toLines(short string) []line {
	v, _ := JSON[[]line]{}.Decode([]byte(lines(short)))
	return v
}

func TestElementsKeepTheirOwnFields(t *testing.T) {
	for _, c := range []struct{ name, stored, next, want string }{
		{"append", "a1x b1y", "a1 b1 c1", "a1x b1y c1"},
		{"prepend", "a1x b1y", "c1 a1 b1", "c1 a1x b1y"},
		{"reorder", "a1x b1y c1", "c1 b1 a1", "c1 b1y a1x"},
		{"filter", "a1x b1y c1z", "a1 c1", "a1x c1z"},
		{"clear", "a1x", "", ""},
		{"change", "a1x b1y", "a1 b2", "a1x b2y"},
		{"change all", "a1x b1y", "a2 b2", "a2x b2y"},
		{"change and filter", "a1x b1y c1z", "b2 c1 d1", "b2y c1z d1"},
		{"queue", "a1x b1y", "b1 c1", "b1y c1"},
		{"queue, or change and move", "a1x b1y", "b1 a2", "![0].X"},
		{"replace, or rename", "a1x b1y", "a1 c1", "![1].X"},
		{"replace with an empty field", "a1x b1_", "a1 c1", "a1x c1"},
		{"replace without a field", "a1x b1", "a1 c1", "a1x c1"},
		{"twins stay", "a1x a1y", "a1 a1 b1", "a1x a1y b1"},
		{"a twin is added", "b1 a1x", "a1 a1", "a1 a1x"},
		{"one of two twins", "a1x a1y", "a1", "![0].X"},
		{"one of two equal twins", "a1x a1x", "a1", "a1x"},
		{"the twin after b", "a1x b1 a1y", "b1 a1", "b1 a1y"},
		{"the key repeats", "a1x a2y", "a3 a4", "![0].X"},
	} {
		t.Run(c.name, func(t *testing.T) {
			update(t, lines(c.stored), func(v *[]line) { *v = toLines(c.next) }, lines(c.want))
		})
	}
	update(t, `[[{"What":"a","X":1}],[{"What":"b","X":2}]]`, func(v *[][]line) { (*v)[1][0].N++ }, `[[{"What":"a","N":0,"X":1}],[{"What":"b","N":1,"X":2}]]`)
	update(t, `{"Items":[{"SKU":"a","X":1}]}`, func(c *cart) { c.Items, c.Saved = nil, c.Items }, `{"Saved":[{"SKU":"a","Qty":0,"X":1}]}`)
}

func TestEmptyFieldsNeverCauseAnError(t *testing.T) {
	for _, empty := range []string{`null`, `false`, `0`, `-0.0`, `""`, `[]`, `{}`, `{"a":{"b":0}}`, `"0001-01-01T00:00:00Z"`} {
		update(t, `[{"What":"a","X":`+empty+`}]`, func(v *[]line) { *v = toLines("b1") }, lines("b1"))
	}
	for _, full := range []string{`true`, `0.1`, `"0"`, `[0]`, `{"a":{"b":1}}`} {
		update(t, `[{"What":"a","X":`+full+`}]`, func(v *[]line) { *v = toLines("b1") }, "![0].X")
	}
}

func TestElementsWithAKeySurviveRandomEdits(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Shift(uint64(1)), 0))
	type newer struct {
		item
		X string `json:",omitempty"`
	}
	for range 200 {
		var list []newer
		for i := range random.IntN(12) {
			list = append(list, newer{item{fmt.Sprint(i), random.IntN(2)}, fmt.Sprint("x", i)})
		}
		stored, _ := json.Marshal(list)
		list = append(list, newer{item: item{SKU: "new"}})
		for range random.IntN(4) {
			i, j := random.IntN(len(list)), random.IntN(len(list))
			list[i], list[j] = list[j], list[i]
			list[random.IntN(len(list))].Qty++
		}
		list = slices.DeleteFunc(list, func(newer) bool { return random.IntN(4) == 0 })
		want, _ := json.Marshal(list)
		update(t, string(stored), func(v *[]item) { *v, _ = JSON[[]item]{}.Decode(want) }, string(want))
	}
}

func TestAMergeKeepsTheFieldsOfAllValues(t *testing.T) {
	last := func(v []cart) cart { return v[len(v)-1] }
	merge(t, []string{`{"A":1,"B":1,"C":1,"D":0}`, `{"Note":"a"}`, `{"B":2,"C":0,"D":2,"E":2}`}, last, `{"A":1,"B":2,"C":1,"D":2,"E":2}`)
	merge(t, []string{`{"Ship":{"A":1}}`, `{"Ship":{"B":2}}`}, last, `{"Ship":{"A":1,"B":2}}`)
	for _, c := range []struct{ name, first, second, result, want string }{
		{"union", "a1x b1y", "b1z c1", "a1 b1 c1", "a1x b1z c1"},
		{"concatenation", "a1x", "a1y", "a1 a1", "a1x a1y"},
		{"later", "a1x", "b1", "b1", "b1"},
		{"later, with twins", "a1x a1y", "a1z", "a1", "a1z"},
		{"sum", "a1x", "a2_", "a3", "a3x"},
		{"neither", "a1x", "b1", "c1", "![0].X"},
	} {
		t.Run(c.name, func(t *testing.T) {
			merge(t, []string{lines(c.first), lines(c.second)}, func([][]line) []line { return toLines(c.result) }, lines(c.want))
		})
	}
	type book struct{ Kind, Title string }
	merge(t, []string{`[{"Kind":"a","Title":"b","X":1}]`, `[{"Kind":"a","Title":"c"}]`}, func(v [][]book) []book { return v[1] }, `[{"Kind":"a","Title":"c"}]`)
}

func TestEncodeWithRefusesWhatEncodeDoes(t *testing.T) {
	var c JSON[cart]
	_, unknown, _ := c.DecodeAll([]byte(`{"X":1}`))
	if text, err := c.EncodeWith(cart{Note: "\xff"}, Unknown{}, unknown); err == nil {
		t.Errorf("got %s", text)
	}
}
