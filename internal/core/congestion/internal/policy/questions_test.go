package policy

import "testing"

func TestQuestionsCannotBeSavedUp(t *testing.T) {
	var q Questions
	q.OnCarried(10 * QuestionBytes)
	check(t, "credit", q.TakeCredit(), true)
	check(t, "more credit", q.TakeCredit(), false)
	check(t, "a turn without a refusal", q.TakeTurn(at(0), period), false)
	q.OnRefused(at(0), period)
	check(t, "a turn before the pause ends", q.TakeTurn(at(999), period), false)
	check(t, "a turn", q.TakeTurn(at(9000), period), true)
	check(t, "another turn", q.TakeTurn(at(9000), period), false)
}
