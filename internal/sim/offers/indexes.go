package offers

import "fmt"

// Indexes checks D5 for one disk. The zero value has seen no answer.
type Indexes struct{ last map[string]answer }

type answer struct {
	index uint64
	body  string
}

// Saw takes the answer to a question.
func (x *Indexes) Saw(question string, index uint64, body string) error {
	if x.last == nil {
		x.last = make(map[string]answer)
	}
	was, asked := x.last[question]
	x.last[question] = answer{index, body}
	switch {
	case index < was.index:
		return fmt.Errorf("the index of %s fell from %d to %d", question, was.index, index)
	case asked && index == was.index && body != was.body:
		return fmt.Errorf("%s changed from %s to %s under one index", question, was.body, body)
	}
	return nil
}
