package policy

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

func notPaused(member.Time) bool { return false }

func TestEmptyBucketsRefillWithoutResponses(t *testing.T) {
	b := NewTokens(at(0), period, notPaused)
	check(t, "paid without leaving enough", b.Pay(at(0), Price{Cost: Reserve, Leave: 1}), false)
	check(t, "paid with all savings", b.Pay(at(0), Price{Cost: Reserve}), true)
	check(t, "thrift bucket overdrawn", b.PayThrift(at(0), Price{Cost: ThriftReserve + 1}), false)
	check(t, "thrift bucket emptied", b.PayThrift(at(0), Price{Cost: ThriftReserve}), true)
	saved, thrift := b.Balance(at(2000))
	check(t, "savings after two periods", saved, 2*income)
	check(t, "thrift after two periods", thrift, 2*thriftIncome)
	check(t, "paid after reading the balance", b.Pay(at(0), Price{Cost: 1}), false)
}

func TestFrozenSavingsReturnAfterAPause(t *testing.T) {
	b := NewTokens(at(0), period, func(now member.Time) bool { return now < at(1000) })
	b.Freeze(at(0), 0)
	check(t, "paid from the savings", b.Pay(at(0), Price{Cost: 1}), false)
	check(t, "paid from the frozen tokens", b.PayFrozen(at(0), Price{Cost: 100}), true)
	saved, _ := b.Balance(at(1000))
	check(t, "savings afterwards", saved, Reserve-100+income)
}
