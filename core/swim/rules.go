package swim

// Rules are parts of the detector that can be switched off, to measure what each of them
// contributes. Nothing but measurements should do so.
type Rules uint16

// The rules. The code that each rule switches off gives its reason.
const (
	// RuleSchedule probes every member once in each period.
	RuleSchedule Rules = 1 << iota
	// RuleQuiet tells only the witnesses of a suspicion, until enough of them agree.
	RuleQuiet
	// RuleQuorum needs several accusers before a member is declared dead.
	RuleQuorum
	// RuleRoundTrip adapts the timeout of a probe to the round-trip time of its target.
	RuleRoundTrip
	// RuleEvidence does not count the time in which a node hears nobody.
	RuleEvidence
	// RuleImpaired keeps a degraded node from accusing others.
	RuleImpaired
	// RuleFlap delays the news that a member is back if it was lost several times.
	RuleFlap
	// RuleZombie ignores messages of members that are listed as dead or left, except
	// refutations.
	RuleZombie
	// RuleLife ignores accusations about another epoch or incarnation than the known one.
	RuleLife
	// RuleUnreachable waits longer if too few witnesses can judge.
	RuleUnreachable
	// RuleDegraded marks a member as degraded if many others fail to reach it.
	RuleDegraded
	// RuleForming suspends accusations while many members join at once.
	RuleForming
	// RuleRefusal takes a refused stream as evidence that the process of a member has ended.
	RuleRefusal
	// RuleLate gives a member that answers late more time to refute.
	RuleLate
)

// off reports whether a rule is switched off.
func (c *Config) off(r Rules) bool { return c.Timing.Without&r != 0 }
