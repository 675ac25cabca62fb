// The cluster as this page knows it, from one stream of its agent.

import { follow } from "./agent.js";
import { statusOf } from "./checks.js";
import { followRegistrations } from "./registrations.js";

/** @typedef {import("./checks.js").Check} Check */

/**
 * @typedef {object} Member
 * @property {string} id
 * @property {string} name
 * @property {string} address
 * @property {string[]} [addresses]
 * @property {"alive" | "suspect" | "dead" | "left"} state
 * @property {number} epoch
 * @property {number} incarnation
 * @property {string} since
 * @property {string} [accuser]
 * @property {boolean} conflict
 * @property {string} [zone]
 * @property {string} [version]
 * @property {boolean} [unreachable]
 * @property {boolean} [flapping]
 * @property {string} [degraded]
 * @property {boolean} [held]
 * @property {boolean} self
 */

/**
 * @typedef {object} Traffic
 * @property {number} sent
 * @property {number} received
 * @property {number} sent_bytes
 * @property {number} received_bytes
 */

/** @typedef {{ node: string, node_id: string, code: string, severity: string, cause: string, since: string, remedy: string }} AgentProblem */

/**
 * @typedef {object} Pulse
 * @property {string} time
 * @property {{ self: Member, cluster: string, health: number, counts: Record<string, number>, missing: number, held: number,
 *   deaf_seconds: number, clock_ahead_seconds: number, wrong_clocks?: { id: string, name: string, ahead_seconds: number }[],
 *   ready: boolean, shared_facts: number, problems: AgentProblem[], build: { version: string }, demo?: boolean,
 *   datacenter?: string, links?: { datacenter: string, gateway: string, state: string, rtt_seconds: number, problem?: string }[] }} info
 * @property {{ hot_rumors: number, datagrams: Traffic, frames: Traffic, probes: number, probe_failures: number,
 *   drops: Record<string, number> }} stats
 * @property {{ facts: number, writes: number, oldest_seconds: number, half_seconds: number, most_seconds: number, problem?: string }} lag
 */

/** @typedef {{ topic: string, origin: string, hops: number }} Rumor */

/** @typedef {{ time: string, kind: string, member?: Member, by?: string, reason?: string, text?: string, mood?: string }} News */

/** The events that lead to each state. */
const kinds = { alive: "recovered", suspect: "suspected", dead: "died", left: "left" };
const newsMax = 300;
/** How many pulses are kept: five minutes. */
const pulsesMax = 300;

/**
 * Cluster keeps what the stream tells. It dispatches "members" and "pulse" when these have changed,
 * "checks" when a page has read the failing checks, "registration" with news of a service,
 * "rumors" with some messages that have come, and "link" when the agent is lost or back.
 *
 * @extends {EventTarget}
 */
export class Cluster extends EventTarget {
	/** @type {Map<string, Member>} */
	members = new Map();
	/** The last ones, the newest at the end.
	 * @type {Pulse[]} */
	pulses = [];
	linked = false;
	/** The checks that do not pass, by the name of their node; undefined while they are not known.
	 * @type {Map<string, Check[]> | undefined} */
	failing;
	/** What a demonstration adds to the page of the cluster.
	 * @type {HTMLElement | undefined} */
	exhibit;
	/** While it is not aborted, the catalogue is followed.
	 * @type {AbortSignal | undefined} */
	#registrations;
	/** What became of members and services, the latest at the end.
	 * @type {News[]} */
	news = [];
	/** Members that the stream has told since it was opened; undefined once it has told all.
	 * @type {Set<string> | undefined} */
	#fresh;

	/** @returns {Pulse | undefined} */
	get pulse() {
		return this.pulses.at(-1);
	}

	/** @param {AbortSignal} signal */
	run(signal) {
		return follow("/v1/hearsay/live", signal, {
			open: () => {
				this.#fresh = new Set();
				this.#link(true);
			},
			lost: () => this.#link(false),
			event: (name, data) => {
				if (name === "members") {
					this.#learn(data);
				} else if (name === "pulse") {
					this.pulses.push(data);
					this.pulses.splice(0, this.pulses.length - pulsesMax);
				}
				this.dispatchEvent(new CustomEvent(name, { detail: data }));
			},
		}, 10000); // a pulse comes every second
	}

	/**
	 * @param {Member} m
	 * @returns {Check[]} its checks that do not pass, the worst first. A dead member has none: its death says it all.
	 */
	checksOf(m) {
		return m.state !== "dead" && !m.unreachable && this.failing?.get(m.name) || [];
	}

	/** Adds the changes of services to the news. The agent sends all instances of a service for each, so only some pages ask for it.
	 * @param {AbortSignal} signal */
	followRegistrations(signal) {
		if (this.#registrations?.aborted !== false) {
			this.#registrations = signal;
			followRegistrations(signal, (news) => {
				this.news.push(news);
				this.news.splice(0, this.news.length - newsMax);
				this.dispatchEvent(new CustomEvent("registration", { detail: news }));
			});
		}
	}

	/** @param {boolean} linked */
	#link(linked) {
		if (this.linked !== linked) {
			this.linked = linked;
			this.dispatchEvent(new Event("link"));
		}
	}

	/** @param {{ members: Member[], gone: string[], more: number }} news */
	#learn(news) {
		for (const m of news.members) {
			this.#note(this.members.get(m.id), m);
			this.members.set(m.id, m);
			this.#fresh?.add(m.id);
		}
		for (const id of news.gone) {
			this.members.delete(id);
		}
		if (this.#fresh && news.more === 0) { // the agent may have started again, and know fewer
			for (const id of this.members.keys()) {
				if (!this.#fresh.has(id)) {
					this.members.delete(id);
				}
			}
			this.#fresh = undefined;
		}
	}

	/**
	 * @param {Member | undefined} before
	 * @param {Member} now
	 */
	#note(before, now) {
		if (before ? before.state !== now.state : now.state !== "alive") {
			this.news.push({ time: now.since, kind: kinds[now.state], member: now, by: now.accuser, reason: now.state === "dead" ? "no member could reach it" : "goodbye" });
			this.news.splice(0, this.news.length - newsMax);
		}
	}

	/**
	 * Calls a function now and at each event of a kind.
	 *
	 * @param {string} kind
	 * @param {AbortSignal} signal
	 * @param {() => void} show
	 */
	watch(kind, signal, show) {
		this.addEventListener(kind, show, { signal });
		show();
	}

	/**
	 * Calls a function soon, and soon after events of some kinds: much news is one change of the page.
	 *
	 * @param {string[]} kinds
	 * @param {AbortSignal} signal
	 * @param {() => void} show
	 */
	watchCalmly(kinds, signal, show) {
		let due = 0;
		const soon = () => {
			due ||= setTimeout(() => {
				due = 0;
				if (!signal.aborted) {
					show();
				}
			}, 100);
		};
		kinds.forEach((kind) => this.watch(kind, signal, soon));
	}
}

/** How a member may look, the worst last. Each is a class that has a colour. */
export const moods = /** @type {const} */ (["alive", "maintenance", "degraded", "warning", "suspect", "critical", "dead"]);

/** @typedef {typeof moods[number] | "left"} Mood */

/**
 * @param {Member} m
 * @param {Check[]} [failing] its checks that do not pass, the worst first
 * @returns {Mood} the worse of what gossip and its checks say of a member
 */
export function moodOf(m, failing = []) {
	const own = m.state === "alive" && (m.degraded || m.flapping || m.conflict) ? "degraded" : m.state;
	const worst = failing.length > 0 ? statusOf(failing[0]) : "passing";
	return own === "left" || worst === "passing" || moods.indexOf(own) > moods.indexOf(worst) ? own : worst;
}

const names = new Intl.Collator("en", { numeric: true });

/**
 * @param {Cluster} cluster
 * @returns {(a: Member, b: Member) => number} the order of members: the worst first, then by name
 */
export function byMood(cluster) {
	const rank = (/** @type {Member} */ m) => /** @type {readonly Mood[]} */ (moods).indexOf(moodOf(m, cluster.checksOf(m)));
	return (a, b) => rank(b) - rank(a) || names.compare(a.name, b.name);
}

/**
 * @param {Member} m
 * @param {Map<string, Member>} all
 * @returns {string} what is wrong with a member, empty if nothing is
 */
export function troubleOf(m, all) {
	const accuser = all.get(m.accuser ?? "")?.name;
	switch (true) {
	case m.unreachable: return "No member can reach this node. It may be dead, or behind a partition.";
	case m.state === "suspect": return accuser ? `${accuser} could not reach it.` : "It could not be reached.";
	case m.held: return "It became unreachable together with many other members, possibly because of a partition.";
	case m.state === "dead": return "It is not responding to any member.";
	case m.conflict: return "Another member has the same name.";
	case m.flapping: return "It is flapping.";
	case Boolean(m.degraded): return `It is alive, but degraded (${m.degraded}).`;
	}
	return "";
}

/**
 * @param {Map<string, Member>} all
 * @returns {Member[]} the members that are or should be there: none that left, and none that was replaced
 *   by a living one of its name
 */
export function present(all) {
	const living = new Set();
	for (const m of all.values()) {
		if (m.state === "alive" || m.state === "suspect") {
			living.add(m.name);
		}
	}
	return [...all.values()].filter((m) => m.state !== "left" && !(m.state === "dead" && living.has(m.name)));
}
