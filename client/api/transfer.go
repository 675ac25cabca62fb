package api

import "time"

// KVEntry is a shared fact in a backup, in the form of Consul's "kv export". Expires and Leased
// are hearsay's own; Consul ignores them.
type KVEntry struct {
	Key     string    `json:"key"`
	Flags   uint64    `json:"flags"`
	Value   []byte    `json:"value"`
	Expires time.Time `json:"expires,omitzero"`
	Leased  bool      `json:"leased,omitempty"` // the value is removed when its writer is gone
}

// KVEntryMax bounds one entry of a backup, in bytes of JSON: a value of [KVValueMax] as base64, with
// its key.
const KVEntryMax = 1 << 20

// ImportReport says what became of the entries of a backup.
type ImportReport struct {
	Written   int `json:"written"`
	Unchanged int `json:"unchanged"` // the key already had this value
	Expired   int `json:"expired"`   // skipped, since they have expired
	Leased    int `json:"leased"`    // skipped, since they were bound to their writers
	Reserved  int `json:"reserved"`  // skipped, since the keys are those of external nodes
	// Problem says why the agent cannot save the facts on disk.
	Problem string `json:"problem,omitempty"`
}
