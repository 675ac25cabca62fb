// The demo's sharded map: who owns its shards, which have moved, and what has become of the writes to it.

import { fill, h, list } from "../dom.js";
import { clock, counted } from "../format.js";

/**
 * @typedef {{ acknowledged: number, readBack: number, missing: number, unavailable: number, failed: number }} Tally
 * @typedef {{ name: string, shards: number, state: string }} Share
 * @typedef {{ name: string, summary: string, settled: boolean, news: string, shares: Share[], writes: Tally, moves: { id: number, time: string, text: string }[] }} MapView
 */

const invitation = "The bar shows how many shards each node owns. Kill one of these nodes, and see its shards move.";
const method = "The node that serves this page writes up to ten keys a second, and holds no copy. It reads each acknowledged write back at once, " +
	"again when shards have moved, and a last time after 20 seconds, before it deletes the key. A write that was not found is read until it is. " +
	"The map is only in memory, so a key is lost if all three of its holders crash together.";

export class Carts {
	#name = h("a", { href: "#/maps" });
	#shares = h("span", { class: "shares", role: "group", "aria-label": "Shards that each holder owns" });
	#writes = h("span", { class: "writes" });
	#news = h("span", { class: "news quiet" });
	#moves = h("ol", { class: "story" });
	/** What is shown on every page. */
	strip = h("div", { id: "carts", hidden: true }, this.#name, this.#shares, this.#writes, this.#news);
	/** What the page of maps shows besides. */
	details = h("section", { class: "panel", id: "moves", "aria-label": "The load of the demo" }, h("h2", {}, "The load of the demo"), h("p", { class: "quiet" }, method), this.#moves);

	/** @param {MapView} map */
	take(map) {
		this.strip.hidden = false;
		this.#name.textContent = `Map ${map.name}`;
		list(this.#shares, map.shares, (s) => s.name, (s) => [`${s.name} ${s.shards > 0 ? s.shards : "–"}`], () => h("span"));
		this.#shares.querySelectorAll("span").forEach((span, i) => {
			span.style.flexGrow = String(map.shares[i].shards);
			span.className = map.shares[i].shards > 0 ? "alive" : "left";
		});
		fill(this.#writes, sentenceOf(map.writes));
		this.#news.textContent = map.news || (map.settled ? invitation : `${map.summary.charAt(0).toUpperCase()}${map.summary.slice(1)}.`);
		list(this.#moves, [...map.moves].reverse(), (m) => String(m.id), (m) => [h("time", { datetime: m.time }, clock(m.time)), m.text], () => h("li"));
	}
}

/**
 * @param {Tally} t
 * @returns {import("../dom.js").Child[]}
 */
function sentenceOf(t) {
	/** @type {(n: number, what: string, mood: string) => HTMLElement} */
	const part = (n, what, mood) => h("span", { class: `word ${mood}` }, `${n.toLocaleString("en")} ${what}`);
	return [
		`${counted(t.acknowledged, "write")} acknowledged, `, part(t.readBack, "read back", "alive"), ", ", part(t.missing, "missing", t.missing > 0 ? "critical" : "alive"),
		...t.unavailable > 0 ? [", ", part(t.unavailable, "unavailable", "warning")] : [],
		t.failed > 0 && `; ${counted(t.failed, "other")} failed`,
	];
}
