// The cluster as this page knows it, from one stream of its agent.

import { follow } from "./agent.js";
import { concernsNode, statusOf } from "./checks.js";
import { setTime, since, withClocks } from "./format.js";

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
 * @property {boolean} [replaced]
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
 *   ready: boolean, not_ready?: string, stale_cause?: string, shared_facts: number, problems: AgentProblem[], build: { version: string }, demo?: boolean,
 *   datacenter?: string, links?: { datacenter: string, gateway: string, state: string, rtt_seconds: number, problem?: string }[] }} info
 * @property {{ hot_rumors: number, datagrams: Traffic, frames: Traffic, probes: number, probe_failures: number,
 *   drops: Record<string, number> }} stats
 * @property {{ facts: number, writes: number, oldest_seconds: number, half_seconds: number, most_seconds: number, problem?: string }} lag
 * @property {Kind[]} [hides] those of which the token may not read all
 */

/** @typedef {"node" | "service" | "key" | "event"} Kind */

/** @typedef {{ topic: string, origin: string, hops: number }} Rumor */

/** How many pulses are kept: five minutes. */
const pulsesMax = 300;

/**
 * Cluster keeps what the stream tells. It dispatches "members" and "pulse" when these have changed,
 * "checks" when a page has read the failing checks or the problems, "rumors" with some messages that have come, "link" when the agent is lost or back,
 * "explained" when a page has said which problems it shows, and "focus" when the page of a member has been opened or left.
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
	/** Why the agent refuses the stream, if it does. */
	refusal = "";
	/** The checks that do not pass, by the name of their node; undefined while they are not known.
	 * @type {Map<string, Check[]> | undefined} */
	failing;
	/** The problems that members have published, by their IDs; undefined while they are not known.
	 * @type {Map<string, AgentProblem[]> | undefined} */
	problems;
	/** The codes of the problems that the open page shows itself, so that the notes above it leave them out.
	 * @type {Set<string>} */
	explained = new Set();
	/** What a demonstration adds to the page of the cluster.
	 * @type {HTMLElement | undefined} */
	exhibit;
	/** What it adds to the page of maps.
	 * @type {HTMLElement | undefined} */
	mapExhibit;
	/** The ID of the member whose page is open; undefined while that page knows none, and empty on other pages.
	 * @type {string | undefined} */
	focused = "";
	/** The members that "hearsay members" lists, by ID. It drops those that left long ago, and has the versions.
	 * @type {Map<string, Member>} */
	listed = new Map();
	/** Members that the stream has told since it was opened; undefined once it has told all.
	 * @type {Set<string> | undefined} */
	#fresh;

	/** @returns {Pulse | undefined} */
	get pulse() {
		return this.pulses.at(-1);
	}

	/**
	 * Notes that the page of a member is open, until a signal is aborted.
	 *
	 * @param {string | undefined} id
	 * @param {AbortSignal} signal
	 */
	focus(id, signal) {
		const set = (/** @type {string | undefined} */ focused) => {
			this.focused = focused;
			this.dispatchEvent(new Event("focus"));
		};
		if (!signal.aborted) {
			set(id);
			signal.addEventListener("abort", () => set(""));
		}
	}

	/** @param {string[]} codes of the problems that the open page shows itself */
	explain(codes) {
		this.explained = new Set(codes);
		this.dispatchEvent(new Event("explained"));
	}

	/** @param {AbortSignal} signal */
	run(signal) {
		return follow("/v1/hearsay/live", signal, {
			open: () => {
				this.#fresh = new Set();
				this.#link(true, "");
			},
			lost: (refusal) => this.#link(false, refusal),
			event: (name, data) => {
				if (name === "members") {
					this.#learn(data);
				} else if (name === "pulse") {
					setTime(data.time, true);
					this.pulses.push(data);
					this.pulses.splice(0, this.pulses.length - pulsesMax);
				}
				this.dispatchEvent(new CustomEvent(name, { detail: data }));
			},
		}, 10000); // a pulse comes every second
	}

	/**
	 * @param {Member} m
	 * @returns {Check[]} its checks that do not pass, the worst first. A member that is gone has none: its state says it all.
	 */
	checksOf(m) {
		return isLive(m) && !m.unreachable && this.failing?.get(m.name) || [];
	}

	/**
	 * @param {Member} m
	 * @returns {AgentProblem[]} its problems, the critical ones first. As with checks, a member that is gone has none.
	 */
	problemsOf(m) {
		const all = m.self ? this.pulse?.info.problems : this.problems?.get(m.id);
		return isLive(m) && !m.unreachable && all?.toSorted((a, b) => a.severity.localeCompare(b.severity)) || [];
	}

	/**
	 * Gives the one verdict on a member that all pages show.
	 *
	 * @param {Member} m
	 * @param {Check[] | null} failing its checks that do not pass, the worst first; null if they are not known
	 * @returns {Mood} the worst of what gossip, its checks and its problems say
	 */
	moodOf(m, failing = this.failing ? this.checksOf(m) : null) {
		if (m.state === "left") {
			return "left";
		}
		const check = failing?.find(concernsNode);
		/** @type {string[]} */
		const signs = [m.state, ...this.problemsOf(m).map((p) => p.severity), check ? statusOf(check) : "alive"];
		if (m.degraded || m.flapping || m.conflict) {
			signs.push("degraded");
		}
		if (!failing || !this.problems) {
			signs.push("unknown");
		}
		return moods.findLast((mood) => signs.includes(mood)) ?? m.state;
	}

	/** @returns {Member[]} the members that have left lately, and whose names nobody has taken */
	get departed() {
		return [...this.members.values()].filter((m) => m.state === "left" && !m.replaced && this.listed.has(m.id));
	}

	/**
	 * @param {Kind} kind
	 * @returns {boolean} whether the token may keep some from the reader
	 */
	hides(kind) {
		return this.pulse?.hides?.includes(kind) ?? false;
	}

	/**
	 * @param {Kind[]} kinds of which a list is made
	 * @param {string} certain what to say if the list is known to be empty
	 * @returns {string} what to say about the empty list
	 */
	none(kinds, certain) {
		if (!this.pulse) {
			return "Loading";
		}
		if (kinds.some((kind) => this.hides(kind))) {
			return "Nothing is listed, but your token may hide entries here.";
		}
		return this.pulse.info.stale_cause ? "Nothing is listed, but this agent's data may be out of date." : certain;
	}

	/**
	 * @param {boolean} linked
	 * @param {string} refusal
	 */
	#link(linked, refusal) {
		if (linked && !this.linked && this.pulse) { // they are from before the gap
			this.failing = undefined;
			this.problems = undefined;
		}
		if (!linked && this.pulse) {
			setTime(this.pulse.time, false);
		}
		this.linked = linked;
		this.refusal = refusal;
		this.dispatchEvent(new Event("link"));
	}

	/** @param {{ members: Member[], gone: string[], more: number }} news */
	#learn(news) {
		for (const m of news.members) {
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

/** @param {Member} m */
export const isLive = (m) => m.state === "alive" || m.state === "suspect";

/**
 * @param {Member} m
 * @returns {string} such as "dead for 20 s" or "left 20 s ago"
 */
export function stateOf(m) {
	return !m.id ? "not met since this agent started" : m.state === "left" ? `left ${since(m.since)} ago` : `${m.state} for ${since(m.since)}`;
}

/** How a member may look, the worst last. Each is a class that has a colour. */
export const moods = /** @type {const} */ (["alive", "unknown", "left", "maintenance", "degraded", "warning", "suspect", "critical", "dead"]);

/** @typedef {typeof moods[number]} Mood */

const names = new Intl.Collator("en", { numeric: true });

/**
 * @param {Cluster} cluster
 * @returns {(a: Member, b: Member) => number} the order of members: the worst first, then by name
 */
export function byMood(cluster) {
	const rank = (/** @type {Member} */ m) => moods.indexOf(cluster.moodOf(m));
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
	case m.replaced: return "It was replaced by another member with the same name.";
	case m.state === "left": return "It has left the cluster.";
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
 * @param {Cluster} cluster
 * @param {Member} m
 * @returns {string[]} the problems of a member, in sentences
 */
export function problemsInWords(cluster, m) {
	const all = cluster.problemsOf(m);
	if (m.self && all.length > 0) {
		return ["See this agent's problems at the top of the page."];
	}
	const isDemo = cluster.pulse?.info.demo; // its reader has caused the problem, and has no host to repair
	return all.map((p) => `${p.code}: ${withClocks(p.cause)}.${isDemo ? "" : ` ${p.remedy}`}`);
}

/**
 * @param {Map<string, Member>} all
 * @returns {Member[]} the members that are or should be there: none that left, and none that was replaced
 */
export function present(all) {
	return [...all.values()].filter((m) => m.state !== "left" && !m.replaced);
}
