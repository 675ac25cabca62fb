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
