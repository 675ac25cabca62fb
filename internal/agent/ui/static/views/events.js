// The page of events: the agent's timeline, and its last messages. The agent words and filters them.

import { ask, get, repeat } from "../agent.js";
import { searchField } from "../controls.js";
import { fill, h, list } from "../dom.js";
import { clock, withClocks } from "../format.js";
import { token } from "../token.js";
import { parameter, setParameter } from "../view.js";

/** @typedef {{ id: number, time: string, kind: string, text: string, status?: string }} Entry */
/** @typedef {{ since: string, complete_since: string, revision: number, more?: boolean, entries: Entry[] }} Timeline */

/** How many entries the page shows at first, and how many more at each click. The agent returns at most entriesMax. */
const pageSize = 300, entriesMax = 20000;
/** After how many milliseconds without typing the agent searches its files. */
const typingPause = 200;

/** @type {Record<string, string>} */
const moods = {
	joined: "alive", recovered: "alive", mended: "alive", suspected: "suspect", unreachable: "suspect", degraded: "degraded",
	died: "dead", crashed: "dead", "partition-suspected": "dead", left: "left", "service-removed": "left", "maintenance-began": "maintenance",
	"problem-ended": "alive", gap: "left", "service-down": "dead", "service-in-doubt": "suspect", "service-back": "alive",
};

/** The filters that the command has too: each with its parameter, in the address and at the agent, its label and its placeholder. */
const filters = [
	["service", "Filter by service", "Service"],
	["node", "Filter by member", "Member"],
	["key", "Filter by key", "Key or folder"],
];

/** @type {import("../main.js").Page} */
export function eventsPage({ root, cluster, signal }) {
	/** The oldest first.
	 * @type {Entry[]} */
	let entries = [];
	/** What the entries were selected by. While that stays the same, the page asks only for those after the revision. */
	let selection = "", revision = 0;
	/** The time of the oldest entry that the reader has asked for; empty if the page shows only the latest entries. */
	let since = Number.isNaN(Date.parse(parameter("since"))) ? "" : new Date(parameter("since")).toISOString();
	/** The warning of the last request for new entries; undefined before the first one.
	 * @type {string | undefined} */
	let lastWarning;
	let hasMore = false, completeSince = "", paused = false, timer = 0;
	const rows = h("ol", { class: "story" });
	const log = h("div", { role: "log", "aria-label": "Events, the newest first" }, rows);
	const note = h("p", { class: "empty" }, "Loading");
	const extent = h("p", { class: "quiet" });
	const warning = h("p", { class: "problem", role: "alert" });
	const older = h("button", { class: "plain", type: "button", hidden: true }, "Show older events");

	/** @returns {Record<string, string>} the filters that are set */
	const chosen = () => Object.fromEntries([["search", search.value], ...fields.map((f) => [f.name, f.value])].filter(([, text]) => text.trim()));
	/** @param {Record<string, string>} more parameters */
	const pathWith = (more) => `/v1/hearsay/journal?${new URLSearchParams({ ...chosen(), ...more })}`;
	const wanted = () => JSON.stringify([chosen(), since, token()]);

	/**
	 * Asks the agent for the entries, or only for the new ones.
	 *
	 * @param {number} after a revision, or 0
	 * @param {number} limit
	 * @returns {Promise<Timeline & { warning: string }>}
	 */
	const read = async (after, limit) => {
		const answer = await ask(pathWith({ since, limit: String(limit), after: String(after) }), signal);
		const found = { ...await answer.json(), warning: withClocks(answer.headers.get("X-Hearsay-Problem") ?? "") };
		if (since && after === 0 && !found.more) {
			const until = new Date(Date.parse(since) - 1).toISOString();
			found.more = (await get(pathWith({ until, limit: "1" }), signal)).entries.length > 0;
		}
		return found;
	};
	const look = async () => {
		const asked = wanted(), after = asked === selection ? revision : 0, limit = since ? entriesMax : pageSize;
		const found = await read(after, limit);
		if (asked !== wanted() || (after > 0 && after !== revision)) { // another request has overtaken it
			return;
		}
		const kept = after > 0 ? entries.filter((e) => e.kind !== "message") : []; // each response has all messages
		const all = new Map([...kept, ...found.entries].map((e) => [keyOf(e), e])); // a summary that has grown replaces itself
		entries = [...all.values()].sort((a, b) => Date.parse(a.time) - Date.parse(b.time) || a.id - b.id);
		hasMore = (after > 0 && hasMore) || found.more || entries.length > limit;
		entries = entries.slice(-limit);
		if (after === 0 || Date.parse(found.complete_since) > Date.parse(completeSince)) { // only a search of the files finds damage
			completeSince = found.complete_since;
		}
		selection = asked;
		revision = found.revision;
		showWarning(found.warning, after === 0);

		const isFiltered = Object.keys(chosen()).length > 0;
		const none = isFiltered ? "No matching events." : cluster.none(["node", "service", "key", "event"], "This agent has recorded no event.");
		note.textContent = entries.length > 0 ? "" : none;
		extent.textContent = `Complete since ${clock(completeSince)}${found.since === completeSince ? "" : `, with earlier events since ${clock(found.since)}`}.`;
		older.hidden = !hasMore || entries.length >= entriesMax;
		list(rows, [...entries].reverse(), (e) => `${keyOf(e)} ${moodOf(e)}`, (e) => [h("time", { datetime: e.time }, clock(e.time)), withClocks(e.text)], (e) => h("li", { class: moodOf(e) }));
	};
	/**
	 * Only a request for all entries reads the files, so only its warning is complete. If the warning of the other
	 * requests changes, the page therefore asks for all entries again.
	 *
	 * @param {string} text
	 * @param {boolean} isComplete
	 */
	const showWarning = (text, isComplete) => {
		const sentence = text && `Warning: ${text}.`;
		if (isComplete) {
			fill(warning, [sentence]);
			return;
		}
		if (sentence !== (lastWarning ?? warning.textContent)) {
			selection = "";
		}
		lastWarning = sentence;
	};
	/** @param {string} time */
	const setSince = (time) => {
		since = time;
		setParameter("since", time);
	};
	const filterChanged = () => {
		setSince("");
		clearTimeout(timer);
		timer = setTimeout(() => look().catch(() => {}), typingPause); // the next regular request reports a failure
	};
	const showOlder = async () => {
		const asked = wanted();
		/** @type {Timeline} */
		const found = await get(pathWith({ limit: String(Math.min(entries.length + pageSize, entriesMax)) }), signal);
		const oldest = found.more ? found.entries.find((e) => e.kind !== "message") : found.entries[0]; // the limit does not apply to messages
		if (asked === wanted() && oldest) {
			setSince(new Date(oldest.time).toISOString());
			await look();
		}
	};
	const search = searchField("Filter events", "Words, such as: disk critical", filterChanged);
	const fields = filters.map(([name, label, placeholder]) => {
		const field = h("input", { type: "search", name, "aria-label": label, placeholder, value: parameter(name) });
		field.addEventListener("input", () => {
			setParameter(name, field.value);
			filterChanged();
		});
		return field;
	});
	older.addEventListener("click", () => showOlder().catch(() => {})); // as above
	const pause = h("button", { class: "plain", type: "button", "aria-pressed": "false" }, "Pause");
	pause.addEventListener("click", () => {
		paused = !paused;
		pause.setAttribute("aria-pressed", String(paused));
		pause.textContent = paused ? "Resume" : "Pause";
	});
	root.append(h("div", { class: "head" }, h("h1", {}, "Events"), pause, extent), warning, h("section", { class: "panel" }, h("div", { class: "finder" }, search, ...fields), log, note, older));
	repeat(1000, signal, async () => {
		if (!paused) {
			await look();
		}
	});
	return "Events";
}

/** @param {Entry} e */
function keyOf(e) {
	return e.kind === "message" ? `${e.id} ${e.text}` : String(e.id);
}

/** @param {Entry} e */
function moodOf(e) {
	return e.status ?? moods[e.kind];
}
