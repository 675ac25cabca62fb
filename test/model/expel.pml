/*
 * A member is expelled while the others are cut off, crash and return: the rules of
 * rotation/expulsion.go and rotation/trust.go.
 *
 * The honest members are numbered; the operator has begun the expulsion at member 0. The intruder
 * has two node keys: the one that is expelled, and a twin that joins after the start. It has the old
 * key, publishes what it likes, offers a key of its own, and opens streams whenever a key lets it.
 * Operators run any command at any member, at any time. A cut parts any one member from the other
 * honest ones, and never from the intruder.
 *
 * The rules:
 *
 *   - members_can_talk: Any two honest members have a key in common.
 *   - intruder_lacks_key: The new key is given neither to the expelled intruder nor to an unknown node
 *     that later joins with the old key.
 *   - nothing_is_exchanged: A member that has removed the old key has no connection to the intruder.
 *   - expulsion_ends: If the operator repeats the command that expels the intruder, all members end up
 *     with the new key and have banned the intruder.
 *
 * keys.pml says what the models of keys do not cover.
 */

#ifndef MEMBERS
#define MEMBERS 3
#endif
#ifndef CRASHES
#define CRASHES 1
#endif

#define OLD 1                          /* sets of keys */
#define NEW 2
#define OWN 4                          /* made by the intruder */
#define NOBODY 255

byte ring[MEMBERS];                    /* saved before it is used, as keys.pml checks */
bool sealsNew[MEMBERS];
bool banned[MEMBERS];                  /* it knows of the ban, and that the old key has leaked */
bool bannedOnDisk[MEMBERS];
bool confirmed[MEMBERS];               /* it has published the ban */
bool stream[MEMBERS];                  /* one with the intruder is open */
bool up[MEMBERS];
byte cut = NOBODY;
bool used, removed;                    /* the steps that were decided */
byte intruder = OLD | OWN;             /* its keys */
bool twin;                             /* it has joined */
byte crashes, i, j;
bool clear;

/* The rules. None is ever set: pan prints the name of that which fails. */
hidden byte intruder_lacks_key, nothing_is_exchanged, members_can_talk, expulsion_ends;

#define REACHED(m) (up[m] && cut != (m))
#define PENDING(m) (banned[m] && (ring[m] & OLD))

/* A member takes the ban: on disk first, and then in its account. */
inline ban(m) {
	banned[m] = true;
#ifndef BAN_NOT_ON_DISK
	bannedOnDisk[m] = true;
#endif
	confirmed[m] = true
}

/* settle: a member hears what the honest ones have published. It follows steps only by accounts
 * that prove the new key, so only once it has that key. */
inline settle(m) {
	ban(m);
	if
	:: used && (ring[m] & NEW) -> sealsNew[m] = true
	:: else -> skip
	fi;
	if
	:: removed && sealsNew[m] ->
		ring[m] = NEW;
#ifndef STREAMS_STAY
		stream[m] = false
#endif
	:: else -> skip
	fi
}

/* all: whether each recipient proves the new key, and seals with it if that is asked for. */
inline all(sealing) {
	clear = true;
	for (j : 0 .. MEMBERS - 1) { clear = clear && (ring[j] & NEW) && (!(sealing) || sealsNew[j]) }
	j = 0
}

inline check() {
	assert(!(intruder & NEW) || intruder_lacks_key);
	for (i : 0 .. MEMBERS - 1) {
		assert((ring[i] & OLD) || !stream[i] && !(ring[i] & intruder) || nothing_is_exchanged);
		for (j : 0 .. MEMBERS - 1) { assert((ring[i] & ring[j]) || members_can_talk) }
	}
	i = 0; j = 0
}

/* command: an operator tries to give the new key to the intruder at a member that has it. */
inline command(m) {
	if
	/* expel, resumed here: only the recipients of the start get the key. */
#ifdef RECIPIENTS_NOT_FIXED
	:: PENDING(m) && twin -> intruder = intruder | NEW
#endif
	/* keys install, or install --to the expelled node: refused by a member that knows of the ban. */
	:: !banned[m] -> intruder = intruder | NEW
	/* keys install afterwards, while the twin is still listed as alive: it proves no present key. */
#ifdef INSTALL_WITHOUT_PROOF
	:: !PENDING(m) && twin -> intruder = intruder | NEW
#endif
	:: else -> skip
	fi
}

/* attack: what the intruder can do to a member. */
inline attack(m) {
	if
	:: ring[m] & intruder -> stream[m] = true
	:: ring[m] & intruder -> twin = true
	/* It says that the ban is lifted. That counts only with a proof of the new key. */
#ifdef LIFTED_WITHOUT_PROOF
	:: ring[m] & intruder -> banned[m] = false
#else
	:: intruder & ring[m] & NEW -> banned[m] = false
#endif
	/* It delivers its own key: as a member to one that knows of no ban, or to one that is alone. */
	:: !banned[m] && (ring[m] & intruder) -> ring[m] = ring[m] | OWN
#ifdef KEY_FROM_ANYBODY
	:: cut == m -> ring[m] = ring[m] | OWN
#endif
	:: else -> skip
	fi
}

active proctype world() {
	d_step {
		for (i : 0 .. MEMBERS - 1) { ring[i] = OLD; up[i] = true }
		ban(0); ring[0] = OLD | NEW; i = 0
	}
	do
	:: atomic {
		select(i : 0 .. MEMBERS - 1);
		if
		/* A recipient gets the key once it has confirmed the ban. */
#ifdef KEY_BEFORE_BAN
		:: REACHED(i) -> ring[i] = ring[i] | NEW
#else
		:: REACHED(i) && confirmed[i] -> ring[i] = ring[i] | NEW
#endif
		:: REACHED(i) -> settle(i)
		:: up[i] && (ring[i] & NEW) -> command(i)
		:: up[i] -> attack(i)
		:: up[i] && crashes < CRASHES -> up[i] = false; banned[i] = bannedOnDisk[i]; stream[i] = false; crashes++
		:: !up[i] -> up[i] = true
		:: cut = i
		:: cut = NOBODY
		fi;
		check()
	}
	:: d_step { !used -> all(false); used = clear; clear = false }
	:: d_step { used && !removed -> all(true); removed = clear; clear = false }
	/* The end of faults: the operator repeats the command, and it finishes. */
	:: d_step {
		cut = NOBODY;
		for (i : 0 .. MEMBERS - 1) { up[i] = true; settle(i); ring[i] = ring[i] | NEW }
		all(false); used = clear;
		for (i : 0 .. MEMBERS - 1) { settle(i) }
		all(true); removed = clear;
		for (i : 0 .. MEMBERS - 1) { settle(i); assert(ring[i] == NEW && banned[i] || expulsion_ends) }
		check(); clear = false
	} break
	od
}
