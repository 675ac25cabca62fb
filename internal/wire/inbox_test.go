package wire

import "testing"

func TestInboxHasTheMessageOfEachType(t *testing.T) {
	var in Inbox
	for typ := range typeEnd + 1 {
		m, _ := in.Decode(typ, nil) // most need a body
		if (m != nil) != typ.Known() {
			t.Fatalf("type %d: message %T", typ, m)
		}
		if m != nil && m.Type() != typ {
			t.Errorf("%v decodes into %T", typ, m)
		}
	}
}

func TestInboxReusesItsMessagesAndLetsGoOfTheirBytes(t *testing.T) {
	var in Inbox
	first, err := in.Decode(TypeGist, []byte("gist"))
	if err != nil || string(Last[Gist](&in).Gist) != "gist" {
		t.Fatalf("decoded %v, %v", first, err)
	}
	in.Clear()
	if gist := Last[Gist](&in); gist != first || gist.Gist != nil {
		t.Errorf("after Clear the inbox has %p %q, and had %p", gist, gist.Gist, first)
	}
}
