package testseed

import "testing"

func TestOnlyANonzeroValueChangesSeeds(t *testing.T) {
	for text, changes := range map[string]bool{"": false, "0": false, "0x0": false, "09": true, "0xffffffffffffffff": true} {
		t.Setenv(Variable, text)
		if got := Shift[uint64](5); (got != 5) != changes {
			t.Errorf("%q turns the seed 5 into %d", text, got)
		}
	}
}

func TestInvalidValuesAreRejected(t *testing.T) {
	for _, text := range []string{"seven", "-1", "0x", "9f", "18446744073709551616"} {
		if value, err := parse(text); err == nil {
			t.Errorf("%q is read as %d", text, value)
		}
	}
}
