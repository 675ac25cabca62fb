// "Who told whom": plays the path of each piece of news, as the nodes themselves have reported it.

import { get } from "../agent.js";
import { h, list } from "../dom.js";
import { clock } from "../format.js";
import { Tree } from "./tree.js";

/** @typedef {import("./tree.js").Head} Head */
/** @typedef {import("./tree.js").Trail} Trail */

/** How long a finished path stays before other news takes its place, in milliseconds. */
const stay = 3000;
const legend = [["broadcast", "broadcast"], ["rumor", "rumor"], ["repair", "repair"], ["loss", "lost packet"], ["route", "to the last node"]];

/** @param {Head} t */
const isUpdate = (t) => t.kind !== "suspicion" && t.kind !== "death";

/** @param {Head} t @returns {string} everything that can change while it is shown */
const progressOf = (t) => JSON.stringify([t.reached, t.lost, t.missing, t.ending]);

export class Trails {
	#path;
	#tree = new Tree();
	#choice = h("select", { "aria-label": "Update to show", onchange: () => {
		this.play(Number(this.#choice.value), true);
		this.#choice.value = "";
	} });
	#title = h("h2", {}, "Who told whom");
	#summary = h("p", { class: "summary", role: "status" }, "Set a key or kill a node. The path of the update appears here.");
	#canvas = h("div", { class: "tree", tabindex: 0, role: "group", "aria-label": "The path of the update" }, this.#tree.element);
	#missing = h("p", { class: "quiet" });
	element = h("section", { class: "panel", id: "trail", "aria-label": "Who told whom" },
		h("div", { class: "head" }, this.#title, h("span", { class: "aside" }, this.#choice,
			h("button", { type: "button", class: "plain", name: "replay", onclick: () => this.#shown && this.play(this.#shown.id, true) }, "Replay"))),
		this.#summary, this.#canvas, this.#missing,
		h("p", { class: "legend" }, ...legend.map(([way, text]) => h("span", { class: way }, h("i"), text)), h("span", {}, "The animation is slowed down, but the times shown are real.")));
	/** @type {Trail | undefined} */
	#shown;
	/** By ID: how many nodes a trail had reached when it was last played or passed over.
	 * @type {Map<number, number>} */
	#played = new Map();
	/** Until when the reader's own choice stays. */
	#held = 0;
	/** Whether the reader has asked for the trail that is shown. */
	#chosen = false;
	/** After a partition has healed, the page comes back to the latest update, whose repair is what there is to see. */
	#healed = false;
	/** Numbers the requests, so that only the last one is shown. */
	#asked = 0;
	#waiting = false;

	/** @param {string} path of the requests */
	constructor(path) {
		this.#path = path;
		let width = 0;
		new ResizeObserver(() => {
			if (this.#shown && this.#canvas.clientWidth > 0 && width !== this.#canvas.clientWidth) {
				width = this.#canvas.clientWidth;
				this.#tree.show(this.#shown, width);
			}
		}).observe(this.#canvas);
	}

	/**
	 * Takes the list of trails, and goes on to the next one when it is time.
	 *
	 * @param {Head[]} heads the oldest first
	 */
	async take(heads) {
		list(this.#choice, [undefined, ...[...heads].reverse()], (t) => String(t?.id), (t) => [t ? `${clock(t.time)} ${t.title}` : "Other updates"], (t) => h("option", { value: t?.id ?? "" }));
		if (this.#waiting) {
			return;
		}
		// A partition leaves dozens of suspicions behind, which are no news once they are refuted.
		const fresh = heads.filter((t) => !t.refuted && this.#played.get(t.id) !== t.reached);
		const same = heads.find((t) => t.id === this.#shown?.id);
		const isDue = performance.now() > Math.max(this.#held, this.#tree.end + stay);
		const latest = heads.findLast((t) => isUpdate(t) && !t.ending);
		if (same && this.#shown && progressOf(same) !== progressOf(this.#shown)) {
			await this.play(same.id);
		} else if (fresh.length > 0 && isDue) {
			const next = fresh.findLast(isUpdate) ?? fresh.slice(-2)[0]; // a crash is a suspicion and then a death; of a flood, only the last are shown
			for (const t of fresh.filter((t) => t.id < next.id || isUpdate(next) && !isUpdate(t))) {
				this.#played.set(t.id, t.reached);
			}
			await this.play(next.id);
		} else if (this.#shown && !same) { // it is no longer kept, so it could not be brought up to date
			const next = latest ?? heads.at(-1);
			await (next && this.play(next.id));
		} else if (isDue && latest && latest !== same && (same?.ending || this.#healed) && !this.#chosen) {
			await this.play(latest.id);
		}
	}

	/**
	 * Lets the next news take the place of the reader's choice.
	 *
	 * @param {boolean} healed whether the reader has healed a partition
	 */
	release(healed) {
		this.#healed = healed;
		this.#held = 0;
		this.#chosen = false;
	}

	/**
	 * @param {number} id
	 * @param {boolean} [chosen] by the reader: it is played from its beginning, and stays longer
	 */
	async play(id, chosen) {
		const asked = ++this.#asked;
		this.#waiting = true;
		/** @type {Trail | undefined} */
		const trail = await get(`${this.#path}trails/${id}`, new AbortController().signal).catch(() => undefined); // it is no longer kept
		if (asked !== this.#asked) {
			return;
		}
		this.#waiting = false;
		if (!trail) {
			return;
		}
		if (chosen || id !== this.#shown?.id) {
			this.#tree.rewind();
			this.#chosen = Boolean(chosen);
		} else if (trail.ending !== this.#shown.ending) {
			this.#held = Math.max(this.#held, performance.now() + stay); // time to read why it has ended
		}
		this.#shown = trail;
		this.#played.set(id, trail.reached);
		this.#title.textContent = trail.title;
		this.#summary.textContent = trail.summary;
		this.#missing.textContent = trail.missing.length > 0 ? `Not reached yet: ${trail.missing.join(", ")}.` : "";
		this.#tree.show(trail, this.#canvas.clientWidth || 700);
		this.#held = chosen ? this.#tree.end + (trail.missing.length > 0 ? 10 : 1.5) * stay : this.#held; // wait for the repair
	}
}
