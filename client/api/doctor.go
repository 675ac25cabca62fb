package api

// Diagnosis is what hearsay doctor has found.
type Diagnosis struct {
	// Findings is empty if all is well. It has an entry for each trial that could not be made.
	Findings []Finding `json:"findings"`
	// Tried are the members and seeds to which paths were tried, by name or address.
	Tried []string `json:"tried"`
	// Notes say what was left out on purpose, such as the members outside the sample.
	Notes []string `json:"notes"`
}

// Finding is one thing that an operator should mend.
type Finding struct {
	Code ProblemCode `json:"code"`
	// Members are the names of the members, or the addresses of the seeds, that it is about.
	Members []string `json:"members"`
	Cause   string   `json:"cause"`  // what was observed, without a full stop
	Remedy  string   `json:"remedy"` // what an operator should do, as whole sentences
	// Reported is set for a problem that agents report themselves. Other findings come from trials.
	Reported bool `json:"reported"`
}

// The codes that only findings have. Findings also have the codes of problems.
const (
	FindingUnreachable    ProblemCode = "unreachable"
	FindingWrongPeer      ProblemCode = "wrong-peer"
	FindingSeedUnusable   ProblemCode = "seed-unusable"
	FindingKeysDiffer     ProblemCode = "keys-differ"
	FindingVersionsDiffer ProblemCode = "versions-differ"
	FindingDiskLow        ProblemCode = "disk-low"
	FindingCannotStart    ProblemCode = "cannot-start"
	FindingNotTried       ProblemCode = "not-tried"
)
