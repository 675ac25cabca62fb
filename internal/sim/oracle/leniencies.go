package oracle

// Leniency is a case in which the oracle lets something pass that a guarantee forbids, or gives no verdict, since it cannot
// see enough or the guarantee gives no bound. A bug can hide behind each, so each is counted.
type Leniency uint8

// The leniencies.
const (
	HolderStopped Leniency = iota
	DiskChanged
	CopiesGone
	MayHaveEnded
	MayBeDeleted
	ExpiresApart
	NewEpoch
	SlowSide
	UnsureMajority
	BesideSlowOnes
	StillMissed
	SkippedWrite
	NotAllHadIt
	MayHaveSynced
	SlowLookups
	RefusesBesideSlow
	LatelyDead
	FailedOutOfReach
	MinorityLate
	NoIndirectProbes
	ReportsInSum
	NotAtRest
	OtherFault
	CulpritDead
	BusyTraffic
	MoreCalls
	FixedExtra
	NamedBriefly
	NamedRightly
)

// Leniencies has the guarantee of each leniency, and what it lets pass.
var Leniencies = [...]struct {
	Guarantee int
	Words     string
}{
	HolderStopped:     {1, "a member that has stopped since counts as a copy"},
	DiskChanged:       {1, "a disk that was lost since counts as a copy"},
	CopiesGone:        {1, "a write is lost, and as many members as confirmed it may have lost their data"},
	MayHaveEnded:      {1, "a lease or a value with a TTL vanishes, and may have ended"},
	MayBeDeleted:      {1, "a value vanishes, and a write that ends its key may have arrived"},
	ExpiresApart:      {3, "a value whose TTL may be over is shown by only some members at the end"},
	NewEpoch:          {3, "a member publishes its data again, since a peer's answer looks like a rollback of its memory"},
	SlowSide:          {6, "a slow member on a smaller side is not asked whether it is stale"},
	UnsureMajority:    {6, "fewer than two members are a majority by their own count"},
	BesideSlowOnes:    {6, "a majority hears more than one slow member"},
	StillMissed:       {6, "a member counts one that the others have retired"},
	SkippedWrite:      {6, "a member is stale, and may have just skipped an overwritten write whose record was dropped"},
	NotAllHadIt:       {7, "an agent answers without a write that not all others showed at its start"},
	MayHaveSynced:     {7, "a new agent beside one that has answered is not taken for a founder"},
	SlowLookups:       {8, "the lookups of a slow member are not checked"},
	RefusesBesideSlow: {8, "a member refuses lookups while it is alone or hears several slow ones"},
	LatelyDead:        {8, "an instance is offered whose host is down for less than twice the bound"},
	FailedOutOfReach:  {8, "an instance is offered that has failed at a host out of reach"},
	MinorityLate:      {9, "a minority does not know of a failure after the first bound"},
	NoIndirectProbes:  {9, "indirect probes are off, and some members reach each other only through others"},
	ReportsInSum:      {10, "missed messages are compared with their reports only by number"},
	NotAtRest:         {11, "an overload is not judged, since the cluster was not at rest before"},
	OtherFault:        {11, "an overload is judged no further after another fault"},
	CulpritDead:       {11, "a slow or busy member is listed as dead"},
	BusyTraffic:       {11, "traffic has no bound during an overload by a busy client, and for 30 s after it"},
	MoreCalls:         {11, "traffic is not compared, since applications ask for more than before"},
	FixedExtra:        {11, "traffic is within its bound only by the fixed allowance of each node"},
	NamedBriefly:      {11, "long after an overload a warning names a member that runs, at most twice in a row"},
	NamedRightly:      {11, "long after an overload a warning names a member that has lacked a large value for most of a full wait"},
}

// lenient counts a leniency if it applies, and reports whether it does.
func (o *Oracle) lenient(l Leniency, applies bool) bool {
	if applies {
		o.Tally.Leniencies[l] = 1
	}
	return applies
}
