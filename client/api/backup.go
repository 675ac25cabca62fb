package api

import "time"

// KVKey is a key of the shared facts, without its value.
type KVKey struct {
	Key string `json:"key"`
	// Types lists what the key holds: "value", "counter", "register", "set". It is empty for a folder,
	// which stands for all keys that begin with Key.
	Types  []string  `json:"types,omitempty"`
	Writer string    `json:"writer,omitempty"` // ID of the member that wrote it last
	Time   time.Time `json:"time,omitzero"`    // of that write, by its writer's clock
}

// Backup holds all shared facts of one moment, with counters, sets, registers and external nodes.
type Backup struct {
	Format  int           `json:"hearsay_backup"` // 1
	Time    time.Time     `json:"time"`
	Entries []BackupEntry `json:"entries"`
	// Records has the agent's own records by kind: "acl", "queries" and "query-names". A restore leaves
	// a kind alone that is missing here.
	Records map[string][]BackupEntry `json:"records,omitempty"`
	// SHA256 is the checksum of entries and records. A backup without one is not checked.
	SHA256 string `json:"sha256,omitempty"`
}

// BackupEntry is a value, one node's share of a counter, an element of a set, or a value of a register.
type BackupEntry struct {
	Key     Bytes     `json:"key"`
	Type    string    `json:"type"`            // as in [KVKey]
	Share   string    `json:"share,omitempty"` // identifies a share of a counter, in hexadecimal digits
	Value   Bytes     `json:"value"`
	Flags   uint64    `json:"flags,omitempty"`
	Expires time.Time `json:"expires,omitzero"`
	Leased  bool      `json:"leased,omitempty"`
}

// RestoreReport says what a restore has done, or would do in a dry run.
type RestoreReport struct {
	// These count keys.
	Created   int `json:"created"`
	Changed   int `json:"changed"`
	Deleted   int `json:"deleted"`
	Unchanged int `json:"unchanged"`
	// These count the entries of the backup that were left out.
	Expired int `json:"expired"`
	Leased  int `json:"leased"`
	// Changes has the first [RestoreChangesMax] keys of each action, in the order of the keys.
	Changes []RestoreChange `json:"changes"`
	// Records has the first changes of each kind of [Backup].Records in the same way. Their Key is the kind,
	// a slash, and the key of the record.
	Records []RestoreChange `json:"records,omitempty"`
	// RecordsChanged counts all such changes, and Revoked the policies and tokens that were left out
	// because this cluster has revoked them.
	RecordsChanged int `json:"records_changed,omitempty"`
	Revoked        int `json:"revoked,omitempty"`
	// TokensKept counts the tokens and roles that stay as they are, since a policy that they have in the backup is revoked.
	TokensKept int `json:"tokens_kept,omitempty"`
	// Time is when the backup was taken.
	Time time.Time `json:"time,omitzero"`
	// OtherCluster is the ID of the cluster whose backup it is, if the backup names one and that is not this cluster.
	OtherCluster string `json:"other_cluster,omitempty"`
	// Problem says why the agent cannot save the facts on disk.
	Problem string `json:"problem,omitempty"`
}

// RestoreChange is one key in a [RestoreReport].
type RestoreChange struct {
	Action string `json:"action"` // create, change or delete
	Key    Bytes  `json:"key"`
}

// RestoreChangesMax bounds the changes of one action that a [RestoreReport] lists.
const RestoreChangesMax = 1000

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

// RestoreHeader gives a restore an ID, by which its client can ask for the [RestoreProgress].
const RestoreHeader = "X-Hearsay-Restore"

// RestoreProgress is the state of a restore.
type RestoreProgress struct {
	// Running is false if the restore has not reached this agent, or has ended.
	Running bool `json:"running"`
	// Steps grows as long as the agent reads, compares or writes entries.
	Steps uint64 `json:"steps"`
}
