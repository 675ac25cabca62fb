// Since when checks have had their status.

import { get } from "./agent.js";
import { h } from "./dom.js";
import { clock } from "./format.js";

/** @typedef {import("./checks.js").Check & { Since?: string }} Check */

/**
 * @param {Check[]} checks of one node
 * @param {string} node
 * @param {AbortSignal} signal
 * @returns {Promise<Check[]>} the same, with their times where the agent knows them
 */
export async function withTimes(checks, node, signal) {
	/** @type {{ check: string, status: string, since: string }[]} */
	const times = await get(`/v1/hearsay/checks/since?node=${encodeURIComponent(node)}`, signal);
	return checks.map((c) => ({ ...c, Since: times.find((t) => t.check === c.CheckID && t.status === c.Status)?.since }));
}

/**
 * @param {Check} c
 * @returns {import("./dom.js").Child}
 */
export function sinceOf(c) {
	return c.Since && h("div", { class: "quiet" }, "since ", h("time", { datetime: c.Since }, clock(c.Since)));
}
