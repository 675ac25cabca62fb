package shapes

import (
	"encoding/json"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

var anyText = rapid.OneOf(
	rapid.SampledFrom([]string{"", "10.0.0.1", "::1", "::ffff:10.0.0.1", "lan_ipv4", "wan_ipv6", "http://me:secret@host/?a&b", "\xff\u2028"}),
	rapid.StringN(0, 8, -1),
)

// fill draws every exported field of a value, so that the test also covers fields that are added later.
func fill(t *rapid.T, v reflect.Value) {
	drawn := func(of reflect.Type) reflect.Value {
		value := reflect.New(of).Elem()
		fill(t, value)
		return value
	}
	count := func() int { return rapid.IntRange(0, 3).Draw(t, "count") }
	switch kind := v.Kind(); {
	case !v.CanSet():
	case v.CanInt():
		v.SetInt(rapid.Int64().Draw(t, "int"))
	case v.CanUint():
		v.SetUint(rapid.Uint64().Draw(t, "uint"))
	case kind == reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, "bool"))
	case kind == reflect.String:
		v.SetString(anyText.Draw(t, "text"))
	case kind == reflect.Pointer:
		isOptional := v.Type() == reflect.TypeFor[*catalog.Definition]()
		if !isOptional || count() == 0 {
			v.Set(drawn(v.Type().Elem()).Addr())
		}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fill(t, v.Field(i))
		}
	case kind == reflect.Slice:
		for range count() {
			v.Set(reflect.Append(v, drawn(v.Type().Elem())))
		}
	case kind == reflect.Map && count() > 0:
		v.Set(reflect.MakeMap(v.Type()))
		for range count() {
			v.SetMapIndex(drawn(v.Type().Key()), drawn(v.Type().Elem()))
		}
	}
}

func wantJSON(t *rapid.T, got []byte, value any) {
	if want, err := json.Marshal(value); err != nil || string(got) != string(want) {
		t.Fatalf("got  %s\nwant %s\nerror: %v", got, want, err)
	}
}

func checkForm[T, S any](t *rapid.T, form *Form[T, S]) {
	var item T
	fill(t, reflect.ValueOf(&item).Elem())
	wantJSON(t, form.Append(nil, &item), form.Convert(&item))
}

func TestEachFormWritesTheBytesOfPackageJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		checkForm(t, NodeForm)
		checkForm(t, CheckForm)
		checkForm(t, EntryForm)
		checkForm(t, InstanceForm)
	})
}

func TestNewsHasTheBytesOfPackageJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var n News
		fill(t, reflect.ValueOf(&n).Elem())
		wantJSON(t, n.AppendJSON(nil), api.ServiceNews{Kind: api.NewsService, Service: n.Service, Index: n.Index, Held: n.Held, Instances: Each(n.Instances, Entry)})
	})
}
