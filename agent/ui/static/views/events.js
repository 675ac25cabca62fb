// The page of events, which shows new ones as they come.

import { follow } from "../agent.js";
import { h, list } from "../dom.js";
import { clock } from "../format.js";
import { mergedText } from "./facts.js";
import { textOf } from "./member.js";

/**
 * @typedef {object} Happening
 * @property {string} kind
 * @property {string} time
 * @property {{ id: string, name: string }} [member]
 * @property {string} [key]
 * @property {string | { base64: string }} [value]
 * @property {string} [by]
 * @property {string} [reason]
 * @property {number} [count]
 * @property {string} [text] the whole sentence
 * @property {string} [mood]
 * @property {{ id?: string, topic: string, payload?: string | { base64: string }, origin_name: string }} [message]
 */

const keptMax = 300;
/** @type {Record<string, string>} */
const moods = { joined: "alive", recovered: "alive", mended: "alive", suspected: "suspect", unreachable: "suspect", degraded: "degraded", died: "dead", left: "left", "partition-suspected": "dead" };

/** @type {import("../main.js").Page} */
export function eventsPage({ root, cluster, signal }) {
	/** @type {(Happening & { place: number })[]} */
	const all = cluster.news.map((n, place) => ({ ...n, place })).reverse();
	let count = all.length;
	let paused = false;
	const rows = h("ol", { class: "story" });
	const log = h("div", { role: "log", "aria-label": "Events, the newest first" }, rows);
	const note = h("p", { class: "empty" }, "Nothing has happened yet.");
	const search = h("input", { type: "search", "aria-label": "Filter events", placeholder: "Member, key, service or topic" });
	const pause = h("button", { class: "plain", type: "button", "aria-pressed": "false" }, "Pause");
	const refusal = h("p", { class: "quiet", role: "alert", hidden: true });
	root.append(h("div", { class: "head" }, h("h1", {}, "Events"), pause), refusal, h("section", { class: "panel" }, h("label", { class: "search" }, search), log, note));
	const show = () => {
		const wanted = search.value.trim().toLowerCase();
		const found = all.filter((e) => sentence(e, cluster).toLowerCase().includes(wanted) || e.kind.includes(wanted));
		note.hidden = found.length > 0;
		list(rows, found, (e) => String(e.place), (e) => [h("time", { datetime: e.time }, clock(e.time)), sentence(e, cluster)], (e) => h("li", { class: e.mood ?? moods[e.kind] ?? "" }));
	};
	search.addEventListener("input", show);
	pause.addEventListener("click", () => {
		paused = !paused;
		pause.setAttribute("aria-pressed", String(paused));
		pause.textContent = paused ? "Resume" : "Pause";
		show();
	});
	let due = false;
	const soon = () => { // a burst is one change of the page
		if (!due && !paused) {
			due = true;
			setTimeout(() => {
				due = false;
				if (!signal.aborted) {
					show();
				}
			}, 200);
		}
	};
	show();
	/** @type {Set<string>} */
	const told = new Set();
	/**
	 * @param {Happening} e
	 * @param {string} [id] of what the agent may tell again
	 */
	const add = (e, id) => {
		const time = Date.parse(e.time);
		if (id && told.has(id) || all.length === keptMax && time <= Date.parse(all[keptMax - 1].time)) {
			return;
		}
		if (id) {
			told.add(id);
		}
		const at = all.findIndex((other) => Date.parse(other.time) <= time);
		all.splice(at < 0 ? all.length : at, 0, { ...e, place: count++ });
		all.length = Math.min(all.length, keptMax);
		soon();
	};
	follow("/v1/hearsay/events?recent", signal, {
		open: () => { refusal.hidden = true; },
		refused: (why) => {
			refusal.textContent = why;
			refusal.hidden = false;
		},
		event: (kind, data) => {
			const ownKey = kind.startsWith("fact-") && data.key?.startsWith("hearsay/"); // services come below, decoded
			if (!ownKey && (kind !== "resync" || data.count)) {
				add(data, data.message?.id);
			}
		},
	});
	let current = false; // before that, the stream lists the facts that there are
	follow("/v1/hearsay/watch", signal, {
		event: (kind, /** @type {import("./facts.js").Change} */ c) => {
			current = kind === "current" || current && kind !== "resync";
			if (kind === "set") {
				add({ kind: "fact", time: c.time, by: c.writer, key: c.key, value: textOf(c.value ?? "").slice(0, 200) }, c.dot);
			} else if (current && c.key) {
				const what = c.merged ? `is now ${mergedText(c.merged).slice(0, 200)}` : { deleted: "was deleted", expired: "has expired" }[kind] ?? "was removed because its writer is gone";
				add({ kind: "fact", time: new Date().toISOString(), text: `The key ${c.key} ${what}` });
			}
		},
	});
	cluster.followRegistrations(signal);
	cluster.addEventListener("registration", (e) => add(/** @type {CustomEvent} */ (e).detail), { signal });
	return "Events";
}

/**
 * @param {Happening} e
 * @param {import("../cluster.js").Cluster} cluster
 * @returns {string}
 */
function sentence(e, cluster) {
	const who = e.member?.name ?? "";
	const by = cluster.members.get(e.by ?? "")?.name ?? e.by ?? "somebody";
	const value = e.value === undefined ? "" : textOf(e.value).slice(0, 200);
	switch (e.kind) {
	case "fact":
	case "service": return e.text ?? `${by} set the key ${e.key} = ${value}`;
	case "message": return `${e.message?.origin_name} sent the message "${e.message?.topic}": ${textOf(e.message?.payload ?? "").slice(0, 200)}`;
	case "missed": return `${e.count} messages from ${e.message?.origin_name} were lost: no member has them any more`;
	case "lagged": return `${e.count} messages are not shown because too many arrived at once`;
	case "resync": return `${e.count} events are not shown because too many arrived at once`;
	case "joined": return `${who} has joined`;
	case "updated": return `${who} has restarted, or changed its name or address`;
	case "suspected": return `${who} is suspected: ${by} could not reach it`;
	case "confirmed": return `${who} will be declared dead unless it responds`;
	case "meta-overdue": return `The metadata of ${who} is overdue`;
	case "meta-current": return `The metadata of ${who} is no longer overdue`;
	case "unreachable": return `${who} is unreachable: dead, or behind a partition`;
	case "recovered": return `${who} is back`;
	case "died": return `${who} is dead: ${e.reason}`;
	case "replaced": return `${who} was replaced: another member has its name`;
	case "crashed": return `${who} has crashed: its host refuses connections`;
	case "left": return `${who} has left (${e.reason === "goodbye" ? "graceful leave" : e.reason})`;
	case "forgotten": return `${who} is no longer listed`;
	case "name-conflict": return `${who} claims a name that ${by} already uses`;
	case "name-resolved": return `${who} no longer has a name conflict`;
	case "fact-set": return `${who} published the metadata ${e.key} = ${value}`;
	case "fact-deleted": return `${who} deleted the metadata ${e.key}`;
	case "degraded": return `${who} is degraded: ${e.reason}`;
	case "mended": return `${who} is no longer degraded`;
	case "partition-suspected": return `The network may be partitioned: ${e.count} members became unreachable at once`;
	case "partition-over": return "The partition has healed";
	case "health-changed": return !e.count ? "This agent is healthy" : `This agent or its network is slow (local health score ${e.count})`;
	case "paused": return "This agent's process was paused";
	case "self-refuted": return `${by} suspected this agent, which refuted the suspicion`;
	}
	return [e.kind.replaceAll("-", " "), who, e.key, value, e.reason].filter(Boolean).join(" ");
}
