// The page of events. The agent records them, so every window shows the same lines.

import { get, repeat } from "../agent.js";
import { searchField } from "../controls.js";
import { h, list } from "../dom.js";
import { clock } from "../format.js";
import { textOf } from "./member.js";

/**
 * @typedef {object} Happening
 * @property {number} id
 * @property {string} kind
 * @property {string} time
 * @property {string} [member]
 * @property {string} [by]
 * @property {string} [key]
 * @property {string} [topic]
 * @property {string | { base64: string }} [value]
 * @property {string} [service]
 * @property {string} [instance]
 * @property {string} [status]
 * @property {string} [reason]
 * @property {number} [count]
 */

/** @typedef {{ since: string, changes_since?: string, discarded?: boolean, entries: Happening[] }} Journal */

/** @type {Record<string, string>} */
const moods = {
	joined: "alive", recovered: "alive", mended: "alive", suspected: "suspect", confirmed: "suspect", unreachable: "suspect", degraded: "degraded",
	died: "dead", crashed: "dead", "partition-suspected": "dead", left: "left", "instance-removed": "left", "service-changed": "left",
};

/** @type {import("../main.js").Page} */
export function eventsPage({ root, cluster, signal }) {
	/** @type {Journal | undefined} */
	let journal;
	let paused = false;
	const rows = h("ol", { class: "story" });
	const log = h("div", { role: "log", "aria-label": "Events, the newest first" }, rows);
	const note = h("p", { class: "empty" }, "Loading");
	const extent = h("p", { class: "quiet" });
	const show = () => {
		if (!journal) {
			return;
		}
		const wanted = search.value.trim().toLowerCase();
		const found = journal.entries.filter((e) => sentence(e).toLowerCase().includes(wanted) || e.kind.includes(wanted));
		const started = journal.since; // IDs begin again when the agent restarts
		note.textContent = found.length > 0 ? "" : wanted ? "No matching events." : cluster.none(["node", "service", "key", "event"], "This agent has recorded no event.");
		extent.textContent = extentOf(journal);
		list(rows, found, (e) => `${started} ${e.id}`, (e) => [h("time", { datetime: e.time }, clock(e.time)), sentence(e)], (e) => h("li", { class: e.status ?? moods[e.kind] }));
	};
	const search = searchField("Filter events", "Member, key, service or topic", show);
	const pause = h("button", { class: "plain", type: "button", "aria-pressed": "false" }, "Pause");
	pause.addEventListener("click", () => {
		paused = !paused;
		pause.setAttribute("aria-pressed", String(paused));
		pause.textContent = paused ? "Resume" : "Pause";
	});
	root.append(h("div", { class: "head" }, h("h1", {}, "Events"), pause, extent), h("section", { class: "panel" }, h("label", { class: "search" }, search), log, note));
	repeat(1000, signal, async () => {
		if (!paused) {
			journal = await get("/v1/hearsay/journal", signal);
			show();
		}
	});
	return "Events";
}

/**
 * @param {Journal} journal
 * @returns {string} which time it covers
 */
function extentOf({ since, changes_since: changes, discarded }) {
	return `Recorded since ${clock(since)} for members${changes ? `, and since ${clock(changes)} for services, keys and metadata` : ""}.${discarded ? " Older events were discarded." : ""}`;
}

/**
 * @param {Happening} e
 * @returns {string}
 */
function sentence(e) {
	const who = e.member ?? "A member";
	const by = e.by ?? "another member";
	const value = textOf(e.value ?? "");
	const service = `the service ${e.service}${e.instance === e.service ? "" : ` (${e.instance})`}`;
	const status = { maintenance: "in maintenance", "last-resort": "a last resort" }[e.status ?? ""] ?? e.status;
	switch (e.kind) {
	case "key-set": return `${who} set the key ${e.key} = ${value}`;
	case "key-merged": return `The key ${e.key} is now ${value}`;
	case "key-deleted": return `The key ${e.key} was deleted`;
	case "key-expired": return `The key ${e.key} has expired`;
	case "key-voided": return `The key ${e.key} was removed because its writer is gone`;
	case "instance-added": return `${who} offers ${service}${e.status === "passing" ? "" : `, which is ${status}`}`;
	case "instance-changed": return `On ${who}, ${service} is now ${status}`;
	case "instance-removed": return `${who} no longer offers ${service}`;
	case "service-changed": return `${e.count} instances of the service ${e.service} have changed`;
	case "message": return `${who} sent the message "${e.topic}": ${value}`;
	case "missed": return `${e.count} messages from ${e.member ?? "a member"} were lost: no member has them any more`;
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
	return [e.kind.replaceAll("-", " "), e.member, e.key, value, e.reason].filter(Boolean).join(" ");
}
