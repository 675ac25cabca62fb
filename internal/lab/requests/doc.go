// Package requests has only a test: a request that succeeded with any release still succeeds.
//
// Each file in testdata/clients has what a client has sent, as tools/requests has recorded it. A line
// "agent FLAGS" starts a new agent, which is alone. Each other line is a request to that agent:
//
//	4xx --- 2xx 2xx PUT /v1/acl/token	+ X-Consul-Token: {token}	< {"Description": "a"}	> SecretID {1}
//	--- 2xx 2xx 2xx DNS web.service.consul. SRV
//
// It begins with the class of status that each release gave, or "---" if that lacks DNS or one of the flags.
// For DNS, NOERROR counts as 2xx, SERVFAIL as 5xx, and other codes as 4xx. After tabs follow headers (+), the
// body (<), and fields of the response that later requests use (>). {token} is the one in --token-file.
//
// No result may depend on time or on other programs. So a blocking query waits a millisecond, a stream is closed
// after its status, nothing expires soon, and checks go to a closed port. isPlayable says what is left out, such as joins.
// The agent runs with --dev, so it has no ring keys to change, no files of services and no other datacenter.
package requests
