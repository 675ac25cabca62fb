package place

import "testing"

func TestALaterMemberNeverPrecedesOneThatServes(t *testing.T) {
	serving := Status{Phase: Serving, Since: 100, Run: 9}
	for what, later := range map[string]Status{
		"greets, with a slow clock":    {Phase: Greeting, Since: 1},
		"leaves after that":            {Phase: Leaving, Since: 1},
		"has begun behind a partition": {Phase: Serving, Since: 101},
	} {
		if later.Precedes(serving) || !serving.Precedes(later) {
			t.Errorf("a member that %s takes the map", what)
		}
	}
}

func TestAMembersOwnStatusReplacesOneThatHasLostFieldsOnItsWay(t *testing.T) {
	own, passedOn := Status{Revision: 2, Relays: true, Short: true}, Status{Revision: 2}
	if !own.Replaces(passedOn) || passedOn.Replaces(own) || own.Replaces(own) || own.Replaces(Status{Revision: 3}) {
		t.Error("the wrong status wins")
	}
}
