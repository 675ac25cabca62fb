/*
 * A ring key is replaced while members are cut off, crash and return: the rules of package
 * rotation. ./check runs it and its mutants.
 *
 * Key 0 is the old one, key 1 the new one. A member has a ring in memory and one on disk, each
 * a set of keys and a primary one. A step is decided by one member, the operator's, from what all
 * members have published; what they publish may reach it late, but never before it is true. Others
 * learn of a step by gossip at any time after, if they are up and not cut off. A cut parts member 0 from
 * all others. Nobody leaves, and no member is left out by name.
 *
 * The rules:
 *
 *   - members_can_talk: Any two honest members have a key in common.
 *   - removed_key_is_gone: Once all members have learned that the old key was removed, none of them
 *     still holds it.
 *
 * The three models of keys do not cover members that the operator explicitly leaves out of a rotation,
 * lost keys, or two simultaneous expulsions. The tests of package rotation run the real code against
 * members that publish forged key states.
 */

#ifndef MEMBERS
#define MEMBERS 3
#endif
#ifndef CRASHES
#define CRASHES 2
#endif

#define OLD 1                          /* sets of keys */
#define NEW 2

byte ring[MEMBERS];                    /* in memory: the keys that open */
byte seals[MEMBERS];                   /* and the one that seals */
byte disk[MEMBERS];                    /* the same on disk */
byte diskSeals[MEMBERS];
byte told[MEMBERS];                    /* the keys that a member is known to have */
byte toldSeals[MEMBERS];
bool up[MEMBERS];
bool cut;                              /* member 0 is cut off */
bool used, removed;                    /* the steps that were decided */
byte crashes, i, j;

/* The rules. None is ever set: pan prints the name of that which fails. */
hidden byte members_can_talk, removed_key_is_gone;

#define REACHED(m) (!cut || (m) != 0)

/* Saved before it is used: a crash between the two changes nothing. */
#ifdef CONFIRMED_BEFORE_SYNC
#define SAVE(m) skip
#else
#define SAVE(m) disk[m] = ring[m]; diskSeals[m] = seals[m]
#endif

/* publish: what is true now becomes known. */
inline publish(m) { told[m] = ring[m]; toldSeals[m] = seals[m] }

/* Which members a step counts. */
#ifdef LIVE_MEMBERS_ALONE
#define COUNTS(m) (up[m] && REACHED(m))
#else
#define COUNTS(m) true
#endif

/* all: whether each member that counts is known to have a key, and to seal with it. */
inline all(has, sealing, result) {
	result = true; j = 0;
	do
	:: j < MEMBERS ->
		if
		:: COUNTS(j) && (!(told[j] & (has)) || (sealing) && toldSeals[j] != (has)) -> result = false
		:: else -> skip
		fi;
		j++
	:: else -> break
	od;
	j = 0
}

/* talk: of any two members, each opens what the other seals, once they have heard of all steps. Else
 * neither hears of them, and they stay apart. */
inline talk() {
	i = 0;
	do
	:: i < MEMBERS ->
		j = 0;
		do
		:: j < MEMBERS -> assert((ring[i] & ring[j]) || members_can_talk); j++
		:: else -> break
		od;
		i++
	:: else -> break
	od;
	i = 0; j = 0
}

/* settle: a member takes the steps that it hears of. */
inline settle(m) {
	if
	:: used && (ring[m] & NEW) -> seals[m] = NEW
	:: else -> skip
	fi;
	if
	:: removed && seals[m] == NEW -> ring[m] = NEW
	:: else -> skip
	fi;
	SAVE(m);
	publish(m)
}

bool clear;

active proctype world() {
	d_step {
		i = 0;
		do
		:: i < MEMBERS ->
			ring[i] = OLD; seals[i] = OLD; disk[i] = OLD; diskSeals[i] = OLD;
			told[i] = OLD; toldSeals[i] = OLD; up[i] = true; i++
		:: else -> break
		od;
		i = 0
	}
	do
	/* Install: any member that is reached gets the new key, again and again, in any order. */
	:: atomic {
		select(i : 0 .. MEMBERS - 1);
		if
		:: up[i] && REACHED(i) && !(ring[i] & NEW) -> ring[i] = ring[i] | NEW; SAVE(i); publish(i)
		:: else -> skip
		fi;
		i = 0
	}
	/* Use, and remove: by any operator, at any time, as often as they like. */
	:: d_step { !used ->
#ifdef USED_AT_ONCE
		clear = true;
#else
		all(NEW, false, clear);
#endif
		used = clear; clear = false
	}
	:: d_step { used && !removed ->
#ifdef REMOVED_AT_ONCE
		clear = true;
#else
		all(NEW, true, clear);
#endif
		removed = clear; clear = false
	}
	/* Gossip. */
	:: atomic {
		select(i : 0 .. MEMBERS - 1);
		if
		:: up[i] && REACHED(i) -> settle(i)
		:: else -> skip
		fi;
		i = 0
	}
	/* The disk follows, in the mutant that does not wait for it. */
#ifdef CONFIRMED_BEFORE_SYNC
	:: atomic {
		select(i : 0 .. MEMBERS - 1);
		if
		:: up[i] -> disk[i] = ring[i]; diskSeals[i] = seals[i]
		:: else -> skip
		fi;
		i = 0
	}
#endif
	/* Faults. */
	:: atomic {
		select(i : 0 .. MEMBERS - 1);
		if
		:: up[i] && crashes < CRASHES -> up[i] = false; ring[i] = disk[i]; seals[i] = diskSeals[i]; crashes++
		:: !up[i] -> up[i] = true
		:: else -> skip
		fi;
		i = 0
	}
	:: cut = !cut
	/* The end of faults: everybody is up, and hears of all steps. */
	:: d_step {
		cut = false;
		talk();
		i = 0;
		do
		:: i < MEMBERS -> up[i] = true; settle(i); assert(!removed || ring[i] == NEW || removed_key_is_gone); i++
		:: else -> break
		od;
		i = 0
	} break
	od
}
