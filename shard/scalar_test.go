package shard

import (
	"encoding/json"
	"math"
	"testing"

	"pgregory.net/rapid"
)

// agreesWithJSON checks a type with drawn values, and with texts that only one of strconv and JSON takes.
func agreesWithJSON[V comparable](t *testing.T, values *rapid.Generator[V]) {
	t.Helper()
	rapid.Check(t, func(t *rapid.T) {
		value := values.Draw(t, "value")
		want, errWant := json.Marshal(value)
		got, err := coder[V]{}.encode(value)
		if string(got) != string(want) || (err != nil) != (errWant != nil) {
			t.Fatalf("%v is encoded as %s, %v; want %s, %v", value, got, err, want, errWant)
		}
		if back, err := (coder[V]{}).decode(string(got)); errWant == nil && (back != value || err != nil) {
			t.Fatalf("%s is decoded as %v, %v", got, back, err)
		}
	})
	for _, text := range []string{
		"", "0", "-0", "+1", "01", " 1\n", "1.0", "1.", ".5", "1e3", "1_0", "0x10", "NaN", "Inf", "null", "true", "false", "TRUE", `"1"`, "-1",
		"2147483648", "4294967296", "9223372036854775808", "18446744073709551616",
	} {
		var want V
		errWant := json.Unmarshal([]byte(text), &want)
		got, err := coder[V]{}.decode(text)
		if (err != nil) != (errWant != nil) || (err == nil && got != want) {
			t.Errorf("%q is decoded as the %T %v, %v; want %v, %v", text, got, got, err, want, errWant)
		}
	}
}

func TestScalarsHaveTheBytesOfJSON(t *testing.T) {
	agreesWithJSON(t, rapid.Int())
	agreesWithJSON(t, rapid.Int32())
	agreesWithJSON(t, rapid.Int64())
	agreesWithJSON(t, rapid.Uint())
	agreesWithJSON(t, rapid.Uint32())
	agreesWithJSON(t, rapid.Uint64())
	agreesWithJSON(t, rapid.Bool())
	agreesWithJSON(t, rapid.Float64())
	agreesWithJSON(t, rapid.SampledFrom([]float64{math.Copysign(0, -1), 1e-6, 9.9e-7, 1e21, 9.9e20, math.Inf(1), math.NaN()}))
}
