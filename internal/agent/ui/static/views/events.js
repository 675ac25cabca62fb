// The page of events: the agent's timeline, and its last messages. The agent words and filters them.

import { get, repeat } from "../agent.js";
import { searchField } from "../controls.js";
import { h, list } from "../dom.js";
import { clock, withClocks } from "../format.js";
import { token } from "../token.js";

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
	"problem-ended": "alive", gap: "left",
};

/** @type {import("../main.js").Page} */
export function eventsPage({ root, cluster, signal }) {
	/** The oldest first.
	 * @type {Entry[]} */
	let entries = [];
	/** What the entries were selected by. While that stays the same, the page asks only for those after the revision. */
	let selection = "", revision = 0;
	let limit = pageSize, hasMore = false, completeSince = "", paused = false, timer = 0;
	const rows = h("ol", { class: "story" });
	const log = h("div", { role: "log", "aria-label": "Events, the newest first" }, rows);
	const note = h("p", { class: "empty" }, "Loading");
	const extent = h("p", { class: "quiet" });
	const older = h("button", { class: "plain", type: "button", hidden: true }, "Show older events");

	const wanted = () => JSON.stringify([search.value.trim(), limit, token()]);
	const look = async () => {
		const asked = wanted(), after = asked === selection ? revision : 0;
		const query = new URLSearchParams({ search: search.value, limit: String(limit), after: String(after) });
		/** @type {Timeline} */
		const found = await get(`/v1/hearsay/journal?${query}`, signal);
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

		const none = search.value.trim() ? "No matching events." : cluster.none(["node", "service", "key", "event"], "This agent has recorded no event.");
		note.textContent = entries.length > 0 ? "" : none;
		extent.textContent = `Complete since ${clock(completeSince)}${found.since === completeSince ? "" : `, with earlier events since ${clock(found.since)}`}.`;
		older.hidden = !hasMore || limit >= entriesMax;
		list(rows, [...entries].reverse(), (e) => `${keyOf(e)} ${moodOf(e)}`, (e) => [h("time", { datetime: e.time }, clock(e.time)), withClocks(e.text)], (e) => h("li", { class: moodOf(e) }));
	};
	const lookSoon = () => {
		clearTimeout(timer);
		timer = setTimeout(() => look().catch(() => {}), typingPause); // the next regular request reports a failure
	};
	const search = searchField("Filter events", "Words, such as: web critical", lookSoon);
	older.addEventListener("click", () => {
		limit = Math.min(limit + pageSize, entriesMax);
		lookSoon();
	});
	const pause = h("button", { class: "plain", type: "button", "aria-pressed": "false" }, "Pause");
	pause.addEventListener("click", () => {
		paused = !paused;
		pause.setAttribute("aria-pressed", String(paused));
		pause.textContent = paused ? "Resume" : "Pause";
	});
	root.append(h("div", { class: "head" }, h("h1", {}, "Events"), pause, extent), h("section", { class: "panel" }, h("label", { class: "search" }, search), log, note, older));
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
