package compat

// flaky are the tests that fail now and then with memberlist itself on a busy machine, with the cause. They
// run, but their failure is none of ours. A test is added only when it has been seen to fail with -original.
var flaky = map[string]string{
	"TestMemberEventCoalesce_Basic":                      "it uses no memberlist, and gives its timers a few milliseconds",
	"TestMemberEventCoalesce_TagUpdate":                  "it uses no memberlist, and gives its timers a few milliseconds",
	"TestUserEventCoalesce_Basic":                        "it uses no memberlist, and gives its timers a few milliseconds",
	"TestSnapshotter_forceCompact":                       "it uses no memberlist, and loses events of a burst",
	"TestSerf_SnapshotRecovery":                          "an event may be delivered again after the restart",
	"TestSerf_eventsLeave_avoidInfiniteLeaveRebroadcast": "a member may fail its probe before its leave is known",
	"TestSerf_eventsUser":                                "it expects two events in the order in which they were sent, which gossip does not keep",
	"TestSerf_update":                                    "the update may come after the test has stopped waiting",
}

// difference is an event of a generated history that memberlist gives by chance.
type difference struct {
	incident string
	story    string // a regular expression
	oursToo  bool   // whether we may give it in a history in which memberlist has not
	reason   string
}

// byChance are the events that we need not give. A row is added only when the original has been seen with and without it.
var byChance = []difference{
	{"short-stall", "subject:leave,join", false, "a member's suspicion ends before the refutation has reached it"},
	{"quick-restart", "subject:leave,join", false, "a member's suspicion ends before the refutation has reached it"},
	{"long-stall", "[a-z]{1,2}:leave(,join)?", false, "the stall makes a healthy member look dead"},
	{"move-after-a-leave", "subject:leave,join,leave,join", false, "old news of the leave hits the successor; here a leave is about one process"},
	{"move-after-a-crash", "conflict", true, "the successor comes just before or after its name is free; move-before-the-death compares conflicts"},
}
