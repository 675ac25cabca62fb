package declared_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/base/declared"
)

var errNoCart, errOdd = errors.New("no such cart"), errors.New(`"odd"] `)

func TestAnErrorKeepsItsTextAndItsIdentity(t *testing.T) {
	for travels, err := range map[string]error{
		`full`: errors.New("full"),
		`["no such cart"] load cart 17: no such cart`:       fmt.Errorf("load cart 17: %w", errNoCart),
		`["no such cart""\"odd\"] "] "odd"] , no such cart`: fmt.Errorf("%w, %w", errOdd, errNoCart),
		`[] ["no such cart"] pretended`:                     errors.New(`["no such cart"] pretended`),
	} {
		if got := declared.Mark(err, []error{errNoCart, errOdd}); got != travels {
			t.Errorf("Mark = %s, want %s", got, travels)
		}
		found := declared.Find(travels, []error{errOdd, errNoCart})
		sameIdentity := errors.Is(found, errNoCart) == errors.Is(err, errNoCart) && errors.Is(found, errOdd) == errors.Is(err, errOdd)
		if found.Error() != err.Error() || !sameIdentity {
			t.Errorf("Find(%s) = %#v", travels, found)
		}
	}
}

func TestAMalformedListIsPartOfTheText(t *testing.T) {
	for _, text := range []string{"", "[", `["no such cart`, `["no such cart"`, `["no such cart"]`, "[1] a"} {
		if found := declared.Find(text, []error{errNoCart}); found.Error() != text || errors.Is(found, errNoCart) {
			t.Errorf("Find(%s) = %#v", text, found)
		}
	}
}

func TestCheckRefusesErrorsThatCannotTravel(t *testing.T) {
	if err := declared.Check([]error{errNoCart, errOdd}); err != nil {
		t.Error(err)
	}
	for _, errs := range [][]error{{nil}, {errNoCart, errors.New("no such cart")}, {errors.New(strings.Repeat("a", 2047))}} {
		if declared.Check(errs) == nil {
			t.Errorf("%.30v is accepted", errs)
		}
	}
}
