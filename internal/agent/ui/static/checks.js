// The checks that do not pass, and how a member looks because of them.

import { get } from "./agent.js";

/** @typedef {{ Node: string, CheckID: string, Name: string, Status: string, Output: string, Notes: string, ServiceID: string, ServiceName: string }} Check */
/** @typedef {"passing" | "warning" | "critical" | "maintenance"} Status */

const severity = { critical: 0, warning: 1, maintenance: 2, passing: 3 };

/**
 * @param {Check} c
 * @returns {Status} maintenance mode is a critical check for Consul's clients, and no failure for people
 */
export function statusOf(c) {
	return /^_(node_maintenance$|service_maintenance:)/.test(c.CheckID) ? "maintenance" : /** @type {Status} */ (c.Status);
}

/**
 * @param {Check} a
 * @param {Check} b
 */
export function worstFirst(a, b) {
	const rank = (/** @type {Check} */ c) => c.CheckID === "_node_maintenance" ? -1 : severity[statusOf(c)]; // it explains the others
	return rank(a) - rank(b);
}

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Map<string, Check[]>>} the checks that do not pass, by the name of their node, the worst first
 */
export async function failingChecks(signal) {
	/** @type {Check[]} */
	const found = (await Promise.all(["critical", "warning"].map((s) => get(`/v1/health/state/${s}`, signal)))).flat();
	const byNode = new Map();
	for (const c of found.filter((c) => c.CheckID !== "serfHealth").sort(worstFirst)) { // serfHealth repeats the state of the member
		if (!byNode.get(c.Node)?.push(c)) {
			byNode.set(c.Node, [c]);
		}
	}
	return byNode;
}

/**
 * @param {Check} c
 * @returns {string} such as "payments is critical"
 */
export function complaint(c) {
	return statusOf(c) === "maintenance" ? `${c.ServiceName || "The node"} is in maintenance`
		: `${c.ServiceName || c.Name || c.CheckID} ${c.Status === "warning" ? "has a warning" : "is critical"}`;
}

/**
 * @param {string} service
 * @param {string} node
 * @param {string} id
 * @returns {string} the address of the page of an instance
 */
export function instanceLink(service, node, id) {
	return `#/instance/${[service, node, id].map(encodeURIComponent).join("/")}`;
}
