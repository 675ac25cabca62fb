package view

import (
	"net/netip"
	"reflect"
	"testing"
	"time"
)

// Two members that differ in any one field are not equal.
func TestMembersAreEqualInAllOrNot(t *testing.T) {
	var plain Member
	if same := plain; !plain.Equal(&same) {
		t.Error("a member is not equal to its copy")
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Member]()) {
		other := plain
		switch f := reflect.ValueOf(&other).Elem().FieldByIndex(field.Index); p := f.Addr().Interface().(type) {
		case *time.Time:
			*p = time.Unix(1, 0)
		case *netip.AddrPort:
			*p = netip.MustParseAddrPort("192.0.2.1:1")
		case *[]netip.AddrPort:
			*p = make([]netip.AddrPort, 1)
		case *string:
			*p = "x"
		case *bool:
			*p = true
		default:
			switch f.Kind() {
			case reflect.Uint8, reflect.Uint64:
				f.SetUint(1)
			case reflect.Array:
				f.Index(0).SetUint(1)
			default:
				t.Fatalf("field %s is of a kind that this test does not know", field.Name)
			}
		}
		if plain.Equal(&other) {
			t.Errorf("members that differ in %s are equal", field.Name)
		}
	}
}
