// The checks that do not pass, and how a member looks because of them.

import { get } from "./agent.js";
import { withTimes } from "./since.js";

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
	return severity[statusOf(a)] - severity[statusOf(b)];
}

/** @param {Check} c */
export const isNodeMaintenance = (c) => statusOf(c) === "maintenance" && !c.ServiceID;

/** The maintenance of one service says nothing about its node.
 * @param {Check} c */
export const concernsNode = (c) => statusOf(c) !== "maintenance" || !c.ServiceID;

/**
 * The catalog gets a changed output only after some minutes, unless the status changes too. The agent has the present output of its own checks.
 *
 * @param {Check[]} checks from the catalog
 * @param {AbortSignal} signal
 * @param {string} [filter] that chooses the agent's checks of interest
 * @returns {Promise<Check[]>} the same checks, with the present outputs of those that this agent runs
 */
export async function withPresentOutputs(checks, signal, filter = "") {
	/** @type {Map<string, Check>} */
	const own = new Map(Object.entries(checks.length > 0 ? await get(`/v1/agent/checks?filter=${encodeURIComponent(filter)}`, signal) : {}));
	return checks.map((c) => {
		const present = own.get(c.CheckID);
		return present?.Node === c.Node && present.Status === c.Status ? { ...c, Output: present.Output } : c;
	});
}

/**
 * @param {string} node its name
 * @param {AbortSignal} signal
 * @returns {Promise<Check[]>} the checks of a node and of its services
 */
export async function checksOfNode(node, signal) {
	const checks = await withPresentOutputs(await get(`/v1/health/node/${encodeURIComponent(node)}`, signal), signal);
	return withTimes(checks, node, signal);
}

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Map<string, Check[]>>} the checks that do not pass, by the name of their node, the worst first
 */
export async function failingChecks(signal) {
	/** @type {Check[]} */
	const found = (await Promise.all(["critical", "warning"].map((s) => get(`/v1/health/state/${s}`, signal)))).flat();
	const byNode = new Map();
	const failing = found.filter((c) => c.CheckID !== "serfHealth"); // it repeats the state of the member
	for (const c of (await withPresentOutputs(failing, signal, 'Status != "passing"')).sort(worstFirst)) {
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
 * @param {Check[]} checks of one node that do not pass, the worst first
 * @returns {string} the worst one in words, after the node's maintenance if that is another one; empty if there is none
 */
export function complaints(checks) {
	return [...new Set([checks.find(isNodeMaintenance), checks[0]])].flatMap((c) => (c ? [complaint(c)] : [])).join(". ");
}

/**
 * @param {string} node its name
 * @returns {string} the address of the page of a member, or of an external node
 */
export function nodeLink(node) {
	return `#/member/${encodeURIComponent(node)}`;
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
