/*
 * A member that was away gets the key by itself: the rules of rotation/absent.go and
 * rotation/return.go.
 *
 * An operator replaces the key at member 0, as a rotation or as an expulsion. Member 1 gets the key
 * and hears of the steps at any time. A third member is stopped before that, and starts, crashes and
 * meets anybody who shares its key. The intruder has the old key. Its twin joins after the start and
 * stops again, and it publishes a list of absent members of its own.
 *
 * The rules:
 *
 *   - stranger_lacks_key: The new key is given neither to the expelled intruder nor to an unknown node
 *     that later joins with the old key.
 *   - later_writes_stay_out: A member that was down while the intruder was expelled does not pass the
 *     intruder's later writes on to the cluster when it comes back, provided that it learns of the
 *     expulsion in time. The variant NO_EXCEPTION omits this condition, and shows that the rule then
 *     fails.
 *   - member_returns: Any member that took part in the rotation offers the new key to the member that
 *     was down.
 *
 * keys.pml says what the models of keys do not cover.
 */

#define AWAY 1                         /* sets of nodes */
#define TWIN 2

bool expulsion;                        /* else the intruder has only a leaked key, and was no member */
byte step;                             /* 0 before, 1 installed, 2 used, 3 the old key is removed */
bool has[2];                           /* the new key */
bool leaked[2];                        /* it knows that the old key has leaked */
bool done[2];                          /* it has removed the old key */
byte sees[2];                          /* the absent nodes in its member table */
byte enrolled;                         /* those of member 0 when it made the key */
byte list;                             /* what member 0 publishes */
byte awaited[2];

bool up, back;                         /* the member that was away runs; it has the new key */
bool file;                             /* the operator has given it the new key in a file, while it ran */
bool held;                             /* it has started with the new key alone, and runs with a random one */
bool late;                             /* it has gone on since no note came in time, which is outside the promise */
bool tainted;                          /* it has a write that the expelled node made afterwards */
bool twinHasKey, poisoned;
byte m;

/* The rules. None is ever set: pan prints the name of that which fails. */
hidden byte stranger_lacks_key, later_writes_stay_out, member_returns;

#define OFFERS(m, n) (done[m] && (awaited[m] & (n)))

/* hear: member 1 follows what member 0 has published. */
inline hear() {
	if
	:: expulsion && step > 0 && !leaked[1] ->
		leaked[1] = true;
#ifndef LISTS_SURVIVE_EXPULSION
		awaited[1] = 0
#endif
	:: else -> skip
	fi;
	has[1] = step > 0;
#ifdef LIST_FROM_OWN_VIEW
	awaited[1] = awaited[1] | (has[1] -> sees[1] : 0);
#else
	awaited[1] = awaited[1] | (has[1] -> list : 0);
#endif
	done[1] = step == 3
}

/* next: the operator takes a step, if member 1 is ready for it. */
inline next() {
	if
	:: step == 0 ->
		step = 1; has[0] = true; enrolled = sees[0];
		if
		:: expulsion -> leaked[0] = true; list = enrolled; awaited[0] = list
		:: else -> skip
		fi
	:: step == 1 && has[1] ->
		step = 2;
#ifdef LIST_AT_USE
		list = sees[0];
#else
		list = enrolled;
#endif
		awaited[0] = awaited[0] | list
	:: step == 2 -> step = 3; done[0] = true
	:: else -> skip
	fi
}

/* enter: the member that was away takes the key, and syncs. A note has said whether it has missed an expulsion. */
inline enter(missed) {
#ifndef KEEPS_ITS_DATA
	tainted = tainted && !missed;
#endif
	back = true; poisoned = tainted
}

active proctype world() {
	atomic {
		if
		:: expulsion = true
		:: expulsion = false
		fi;
		sees[0] = AWAY; sees[1] = AWAY
	}
	do
	:: atomic {
		select(m : 0 .. 1);
		if
		:: m == 0 -> next()
		:: m == 1 -> hear()
		:: step > 0 && !done[m] -> sees[m] = sees[m] | TWIN
		/* The list of a member counts if it proves a key that is trusted. */
		:: expulsion && !leaked[m] -> awaited[m] = awaited[m] | TWIN
#ifdef KEY_FOR_OLD_KEY
		:: done[m] -> twinHasKey = true
#else
		:: OFFERS(m, TWIN) -> twinHasKey = true
#endif
		:: step == 3 && !up -> up = true
#ifdef STARTS_WITH_NEW_KEY
		:: step == 3 && !up -> up = true; enter(false)
#else
		:: step == 3 && !up -> up = true; held = true
#endif
		:: up && !back -> up = false; file = false
		:: up && !back && !held && expulsion -> tainted = true
		:: up && !back -> file = true
		:: up && !back && (OFFERS(m, AWAY) || (file || held) && done[m]) -> enter(expulsion)
		:: up && !back && held -> late = true; enter(false)
#ifdef NOTE_WITHOUT_PROOF
		:: up && !back && (file || held) -> enter(false) /* the intruder refuses it, and writes a note */
#endif
		fi;
		m = 0;
		assert(!twinHasKey || stranger_lacks_key);
#ifdef NO_EXCEPTION
		late = false;
#endif
		assert(!poisoned || late || later_writes_stay_out)
	}
	/* The end: the operator has finished, and is gone with member 0. */
	:: d_step { step == 3 -> hear(); assert(OFFERS(1, AWAY) || member_returns) } break
	od
}
