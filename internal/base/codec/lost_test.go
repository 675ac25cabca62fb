package codec

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

type (
	login struct {
		time.Time
		User string
	}
	stamp        struct{ time.Time }
	dated[T any] struct {
		time.Time
		Value T
	}
)

// verbatim has methods that the compiler inlines into those that it generates.
type verbatim []byte

func (v verbatim) MarshalJSON() ([]byte, error)  { return v, nil }
func (v *verbatim) UnmarshalJSON(b []byte) error { *v = append(verbatim(nil), b...); return nil }

type constant struct{}

var zero = []byte("0")

func (constant) MarshalJSON() ([]byte, error) { return zero, nil }
func (*constant) UnmarshalJSON([]byte) error  { return nil }

type (
	signed struct {
		verbatim
		By string
	}
	counted struct {
		constant
		N int
	}
	countedByPointer struct {
		*constant
		N int
	}
)

// The types that begin with "own" declare a method that they would otherwise inherit.
type (
	ownByValue        login
	ownByPointer      login
	ownGeneric[T any] dated[T]
	ownInlined        signed
	ownText           login
)

func (o ownByValue) MarshalJSON() ([]byte, error)    { return o.Time.MarshalJSON() }
func (o *ownByPointer) MarshalJSON() ([]byte, error) { return o.Time.MarshalJSON() }
func (o ownGeneric[T]) MarshalJSON() ([]byte, error) { return o.Time.MarshalJSON() }
func (o ownInlined) MarshalJSON() ([]byte, error)    { return o.verbatim.MarshalJSON() }
func (o ownText) MarshalText() ([]byte, error)       { return []byte(o.User), nil }

// Defaults is stored as any struct, but has a method that decodes it.
type Defaults struct{ Port int }

func (d *Defaults) UnmarshalJSON(text []byte) error {
	d.Port = 80
	return json.Unmarshal(text, (*struct{ Port int })(d))
}

func TestAStructThatInheritsItsEncodingMustHaveNoOtherField(t *testing.T) {
	refused(t, login{}, "field User: it would be lost, because codec.login inherits MarshalJSON from its embedded field Time; give that field a name")
	refused(t, map[string][]*login{"a": {nil, {}}}, `field ["a"][1].User`)
	refused(t, []any{login{}}, "field [0].User")
	refused(t, struct{ login }{}, "field login.User")
	refused(t, struct {
		stamp
		base
	}{}, "field base.Owner: it would be lost, because struct { codec.stamp; codec.base } inherits MarshalJSON from its embedded field stamp.Time")
	refused(t, struct {
		stamp
		ownByValue
	}{}, "field stamp.Time")
	refused(t, struct {
		json.Marshaler
		N int
	}{Marshaler: time.Time{}}, "field N")
	refused(t, dated[int]{}, "field Value")
	refused(t, signed{verbatim("1"), "ann"}, "field By")
	refused(t, counted{}, "field N")
	refused(t, countedByPointer{constant: new(constant)}, "field N")
	refused(t, ownByPointer{}, "field User") // only a pointer has the method
	refused(t, ownText{}, "inherits MarshalJSON")
	refused(t, struct {
		Defaults
		Host string
	}{}, "inherits UnmarshalJSON")
	type endpoint struct {
		netip.Addr
		Port int
	}
	refused(t, endpoint{}, "field Port")
	refused(t, map[endpoint]bool{{}: true}, ".Port: it would be lost")

	accepted(t, stamp{})
	accepted(t, struct{ stamp }{})
	accepted(t, struct{ Defaults }{})
	accepted(t, &struct {
		time.Time
		sync.Mutex
		Cached string `json:"-"`
		hits   int
	}{})
	accepted(t, ownByValue{})
	accepted(t, &ownByValue{})
	accepted(t, &ownByPointer{})
	accepted(t, ownGeneric[int]{})
	accepted(t, ownGeneric[*base]{})
	accepted(t, ownInlined{verbatim("1"), "ann"})
	accepted(t, struct{ ownByValue }{})
	accepted(t, map[endpoint]bool{})
}

func TestAnEmbeddedStructMustNotLoseItsData(t *testing.T) {
	type ( // their methods cancel each other
		created stamp
		updated stamp
	)
	refused(t, struct {
		left
		right
		Name string
	}{}, `field left.N: it would be lost, because another field has the JSON name "N" too; give them different names`)
	refused(t, struct {
		created
		updated
		Name string
	}{}, "field created.Time: it would be lost, because an embedded time.Time has no exported field; give the field a name")
	refused(t, struct {
		big.Int
		Unit string
	}{}, "field Unit")
	refused(t, &struct {
		atomic.Int64
		Name string
	}{}, "field Int64: it would be lost, because an embedded atomic.Int64 has no exported field; keep its data in exported fields, or exclude")

	type Loop struct {
		*Loop
		N int
	}
	accepted(t, Loop{})
	accepted(t, struct {
		left
		right
		N int
	}{})
}

// These have the fields that protoc-gen-go generates for the Opaque API and for the Open Struct API.
//
//nolint:revive,unused // the generator chooses the names
type (
	opaqueMessage struct {
		state           struct{ info *int }
		xxx_hidden_User *string `protobuf:"bytes,1,opt,name=user"`
		XXX_presence    [1]uint32
		unknownFields   []byte
	}
	opaqueChoice struct {
		xxx_hidden_Kind any `protobuf_oneof:"kind"`
		XXX_presence    [1]uint32
	}
	openMessage struct {
		state         struct{ info *int }
		User          string `json:"user,omitempty" protobuf:"bytes,1,opt,name=user"`
		unknownFields []byte
	}
)

func TestAProtobufMessageWithHiddenFieldsIsRefused(t *testing.T) {
	refused(t, &opaqueMessage{}, "field User: codec.opaqueMessage is a protobuf message with hidden fields, which JSON cannot store; use a Codec")
	refused(t, struct{ All []*opaqueChoice }{[]*opaqueChoice{{}}}, "field All[0].Kind: ")
	refused(t, struct{ opaqueMessage }{}, "field opaqueMessage.User: ")
	accepted(t, &openMessage{User: "ann"})
}

// embedding returns a struct of integers and embedded structs, whose names often collide.
func (g generator) embedding(depth int) reflect.Type {
	var fields []reflect.StructField
	for i := range 1 + g.IntN(3) {
		f := reflect.StructField{Name: fmt.Sprint("F", i), Type: reflect.TypeFor[int]()}
		if depth > 0 && g.IntN(2) == 0 {
			f.Type, f.Anonymous = g.embedding(depth-1), true
		} else {
			f.Tag = reflect.StructTag(`json:"` + pick(g, "", "", "-", "a", "b", "F0") + `"`)
		}
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

// A probe is an integer in a struct, which has a value that no other has.
type probe struct {
	name  string
	depth int
	value int
}

// setProbes fills a struct, and returns its integers that are not tagged "-".
func setProbes(v reflect.Value, depth int, probes []probe) []probe {
	for sf, content := range v.Fields() {
		name := sf.Tag.Get("json")
		if name == "" {
			name = sf.Name
		}
		if sf.Anonymous {
			probes = setProbes(content, depth+1, probes)
		} else if name != "-" {
			probes = append(probes, probe{name, depth, 1000 + len(probes)})
			content.SetInt(int64(probes[len(probes)-1].value))
		}
	}
	return probes
}

// The output of encoding/json decides which fields are lost.
func TestAStructIsRefusedExactlyIfAFieldIsLost(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(testseed.Shift(uint64(1)), 0))}
	verdicts := map[bool]int{}
	for range 1000 {
		v := reflect.New(g.embedding(3)).Elem()
		probes := setProbes(v, 0, nil)
		text, _ := json.Marshal(v.Interface())
		outermost := map[string]int{}
		for _, p := range probes {
			if depth, found := outermost[p.name]; !found || p.depth < depth {
				outermost[p.name] = p.depth
			}
		}
		loses := false
		for _, p := range probes {
			isShadowed := p.depth > outermost[p.name]
			if !isShadowed && !strings.Contains(string(text), strconv.Itoa(p.value)) {
				loses = true
			}
		}
		if _, err := (JSON[any]{}).Encode(v.Interface()); (err != nil) != loses {
			t.Fatalf("%v is stored as %s, with the error %v", v.Type(), text, err)
		}
		verdicts[loses]++
	}
	if verdicts[true] < 100 || verdicts[false] < 100 {
		t.Errorf("the verdicts are too one-sided: %v", verdicts)
	}
}
