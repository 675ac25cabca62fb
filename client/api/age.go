package api

// Headers of a response that say how old its data may be.
const (
	// AgeHeader has the age in milliseconds. It is 0 while the agent that answers is current.
	AgeHeader = "X-Consul-Lastcontact"
	// StaleHeader has the cause of an age above 0: "never-synced", "no-contact", "minority", "behind", or
	// [StaleUnreachable]. The set may grow.
	StaleHeader = "X-Hearsay-Stale"
)

// StaleUnreachable is the cause for the last response of a datacenter that does not answer.
const StaleUnreachable = "unreachable"

// ReasonStale comes with status 500: the data is older than the request or the agent's max-stale allows.
const ReasonStale Reason = "stale"
