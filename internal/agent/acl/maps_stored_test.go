package acl

import (
	"errors"
	"testing"
)

// Responses are shared among tokens whose rights have the same ID.
func TestRulesWithoutTheirWordsForMapsHaveAnotherID(t *testing.T) {
	const text = `map "carts" { policy = "write" }`
	with, _, errWith := Parse(text)
	without, errWithout := parseWithoutMaps(text)
	if err := errors.Join(errWith, errWithout); err != nil {
		t.Fatal(err)
	}
	granted, ignored := RightsOf(with), RightsOf(without)
	if !granted.Reads(Map, "carts") || ignored.Reads(Map, "carts") || granted.ID() == ignored.ID() {
		t.Errorf("the rights with the rule are %+v, and those without it %+v", granted, ignored)
	}
}

func TestAPolicyWithABadRuleForMapsIsNotAdmitted(t *testing.T) {
	p := Policy{ID: id(1), Name: "p", Rules: `map "carts" { policy = "all" }`}
	if _, _, err := NewDirectory().AdmitPolicy(&p); !errors.Is(err, ErrInvalid) {
		t.Errorf("got %v", err)
	}
}
