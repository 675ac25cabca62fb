// What the nodes send while their link is overloaded, and how they recover.

import { h } from "../dom.js";

/** @typedef {{ filled: boolean, queueMillis: number, packets: number, fallenBack: number }} Load */

/** How many samples the chart has. One comes each second. */
const kept = 40;

export class LoadChart {
	/** @type {{ rate: number, filled: boolean }[]} */
	#samples = [];
	/** @type {{ at: number, packets: number } | undefined} */
	#last;
	/** How many more samples the chart is shown for. */
	#left = 0;
	#text = h("span", {});
	#bars = h("span", { class: "bars", "aria-hidden": "true" });
	element = h("p", { id: "load", hidden: "" }, this.#bars, this.#text);

	/**
	 * @param {Load} load
	 * @param {number} nodes
	 */
	take(load, nodes) {
		const at = performance.now(), last = this.#last;
		if (last && at - last.at < 500) { // too short for a rate
			return;
		}
		this.#last = { at, packets: load.packets };
		if (!last) {
			return;
		}
		const rate = Math.round(1000 * (load.packets - last.packets) / (at - last.at));
		this.#samples = [...this.#samples, { rate, filled: load.filled }].slice(-kept);
		this.#left = load.queueMillis > 0 ? kept : this.#left - 1;
		this.element.hidden = this.#left <= 0;
		this.#text.textContent = `${phase(load, nodes)} All nodes send ${rate} packets a second.`;
		const most = Math.max(1, ...this.#samples.map((s) => s.rate));
		this.#bars.replaceChildren(...this.#samples.map((s) => {
			const bar = h("span", { class: s.filled ? "full" : "" });
			bar.style.height = `${100 * s.rate / most}%`;
			return bar;
		}));
	}
}

/**
 * @param {Load} load
 * @param {number} nodes
 */
function phase(load, nodes) {
	if (load.queueMillis > 0) {
		return `Packets wait for ${load.queueMillis} ms, and ${load.fallenBack} of ${nodes} nodes are overloaded.`;
	}
	return load.fallenBack > 0 ? `The queue has drained. Nodes that are still recovering: ${load.fallenBack}.` : "All nodes have recovered.";
}
