/*
 * A tombstone is forgotten while members are dead: the rules of internal/core/facts/absent.go and collect.go.
 *
 * Member 0 has deleted a key. Member 2 may write the key with an earlier time, for as long as it has not
 * seen the deletion. That write loses against the tombstone, and would win once the tombstone is forgotten.
 * Members 0 and 1 stay together. Member 2 dies and returns at any time, and may be forgotten meanwhile.
 * Its write may outlive the deletion only then, and only if member 0 had not seen it.
 *
 * The rules:
 *
 *   - deleted_stays_deleted: A value that is older than the deletion of its key can reappear only if
 *     the deleting member had never seen that value, and the value's writer had been removed from the
 *     member list.
 *   - cleanup_goes_on: A dead member does not delay the removal of tombstones that it has seen. Once
 *     the member has been dropped from the member list, it does not delay the removal of any tombstone.
 *
 * The model does not cover how nodes on the smaller side of a partition treat tombstones. The tests in
 * internal/sim/stores cover that case.
 */

bool seen[3];                          /* it knows the deletion */
bool tombstone[3];
bool knows[3];                         /* it knows the earlier write */
bool shows[3];                         /* and readers see it */
bool proof[2];                         /* member 2 is known to have seen the deletion */
bool covered;                          /* member 0 had seen the write when it deleted the key */
bool dead, forgotten, wasForgotten;
byte a, b;

/* The rules. None is ever set: pan prints the name of that which fails. */
hidden byte deleted_stays_deleted, cleanup_goes_on;

#define PRESENT(m) ((m) < 2 || !dead)

/* learn: member to gets all that member from knows. A write that has lost there comes without its value. */
inline learn(to, from) {
	if
	:: knows[from] && !knows[to] -> knows[to] = true; shows[to] = shows[from] && !tombstone[to]
	:: else -> skip
	fi;
	if
	:: seen[from] && !seen[to] -> seen[to] = true; tombstone[to] = tombstone[from]; shows[to] = false
	:: else -> skip
	fi
}

/* agree: two members find that they know the same writes. */
inline agree(m) {
	proof[m] = proof[m] || seen[2] && seen[m] && knows[2] == knows[m]
}

/* round: it ends at a member that has every write that any present one has. */
#define ALL_SEEN (seen[0] && seen[1] && (dead || seen[2]))
#define HAS_ALL(m) (knows[m] || !knows[0] && !knows[1] && (dead || !knows[2]))
#ifdef DEAD_NOT_WAITED_FOR
#define ABSENT_SEEN(m) true
#else
#ifdef WAITS_FOR_ALL
#define ABSENT_SEEN(m) !dead
#else
#define ABSENT_SEEN(m) (!dead || proof[m] || forgotten)
#endif
#endif
inline round(m) {
	if
	:: ALL_SEEN && HAS_ALL(m) && ABSENT_SEEN(m) ->
		tombstone[m] = false;
#ifdef DOTS_FORGOTTEN
		knows[m] = knows[m] && !forgotten
#endif
	:: else -> skip
	fi
}

active proctype world() {
	d_step { seen[0] = true; tombstone[0] = true }
	if
	:: d_step { covered = true; knows[0] = true; knows[2] = true; shows[2] = true }
	:: skip
	fi;
	do
	:: atomic {
		select(a : 0 .. 2);
		select(b : 0 .. 2);
		if
		:: a != b && PRESENT(a) && PRESENT(b) -> learn(a, b)
		:: a < 2 && !dead -> agree(a)
		:: a < 2 -> round(a)
		:: !seen[2] && !knows[2] -> knows[2] = true; shows[2] = true
		:: dead = !dead; forgotten = false
		:: dead -> forgotten = true; wasForgotten = true
		fi;
		a = 0; b = 0;
		assert(!(seen[0] && shows[0]) && !(seen[1] && shows[1]) || wasForgotten && !covered || deleted_stays_deleted)
	}
	/* The end: member 2 stays dead. It holds back nothing that it has seen, and nothing once it is forgotten. */
	:: d_step { dead && (proof[0] || forgotten) ->
		learn(0, 1); learn(1, 0); round(0);
		assert(!tombstone[0] || cleanup_goes_on)
	} break
	od
}
