package main

import (
	"strings"
	"testing"
)

func TestAnotherNodeLeadsWhenTheLeaderEnds(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	var out strings.Builder
	if err := demo(t.Context(), &out); err != nil {
		t.Fatal(err)
	}
	want := "3 nodes have elected a leader\nit has ended, and the others have elected another one\n"
	if out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
}
