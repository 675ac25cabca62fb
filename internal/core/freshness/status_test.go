package freshness

import (
	"reflect"
	"testing"
)

// Readers of a node get a new status only if it differs, so a field that is not compared would be stuck.
func TestEachFieldOfAStatusIsCompared(t *testing.T) {
	for field := range reflect.TypeFor[Status]().Fields() {
		var s Status
		switch v := reflect.ValueOf(&s).Elem().FieldByIndex(field.Index); v.Kind() {
		case reflect.Bool:
			v.SetBool(true)
		case reflect.Slice:
			v.Set(reflect.MakeSlice(field.Type, 1, 1))
		case reflect.Struct:
			v.Set(reflect.ValueOf(Proof{Cause: Behind}))
		default:
			v.SetInt(1)
		}
		if s.SameButForTimes(new(Status)) {
			t.Errorf("%s is not compared", field.Name)
		}
	}
}
