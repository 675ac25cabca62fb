// Services and their instances with their effective status, and the reason for it.

import { get, repeat } from "../agent.js";
import { checksOfNode, instanceLink, nodeLink, statusOf as statusOfCheck, worstFirst } from "../checks.js";
import { badge, eventsLink, Finder, Maintenance, remainder, terms } from "../controls.js";
import { fill, h, list, table } from "../dom.js";
import { brief, counted, withClocks } from "../format.js";
import { sinceOf } from "../since.js";
import { parameter, setParameter } from "../view.js";

/** @typedef {{ name: string, tags: string[], passing: number, warning: number, critical: number, maintenance: number, lost: number, last_resort: number }} Summary */
/** @typedef {{ id: string, node: string, address: string, tags: string[], meta: Record<string, string> | null, status: string, reason: string, held: boolean, lost: boolean }} Instance */
/** @typedef {import("../checks.js").Check} Check */

/** The statuses of instances, the worst first. */
export const statuses = ["critical", "lost", "last-resort", "warning", "maintenance", "passing"];
/** @type {Record<string, string>} */
const phrases = { maintenance: "in maintenance", "last-resort": "as a last resort" };
const listMax = 200;
const tagsMax = 12;

/** @type {import("../main.js").Page} */
export function servicesPage({ root, cluster, signal }) {
	const services = table(["Service", "Instances", "Tags"], "Services and the health of their instances");
	const note = h("p", { class: "empty", role: "status" }, "Loading");
	/** @type {Summary[]} */
	let all = [];
	const scope = h("select", { name: "of", "aria-label": "Which status to filter by" },
		h("option", { value: "" }, "Status of any instance"), h("option", { value: "service", selected: parameter("of") === "service" }, "Status of the service"));
	/** @type {(s: Summary) => string[]} the worst first */
	const statusesOf = (s) => (scope.value === "service" ? [stateOfService(s)] : partsOf(s).map(([status]) => status));
	const rank = (/** @type {Summary} */ s) => statuses.indexOf(statusesOf(s)[0] ?? "passing");
	const show = () => {
		const found = finder.select(all, (s) => [s.name, ...s.tags], (s, status) => statusesOf(s).includes(status)).sort((a, b) => rank(a) - rank(b));
		services.table.hidden = found.length === 0;
		note.textContent = remainder(found.length, listMax, all.length > 0 ? "No matching services." : cluster.none(["service", "node"], "No service is registered yet. \"hearsay register\" adds one."));
		list(services.body, found.slice(0, listMax), (s) => s.name, (s) => [
			h("td", { class: statuses[rank(s)] }, h("span", { class: "mark" }), h("a", { href: `#/service/${encodeURIComponent(s.name)}` }, s.name)),
			h("td", {}, bar(s), h("small", { class: "quiet" }, words(s))),
			h("td", {}, ...tags(s.tags.slice(0, tagsMax)), s.tags.length > tagsMax && h("small", { class: "quiet" }, `and ${s.tags.length - tagsMax} more`)),
		], () => h("tr"));
	};
	/** @type {Finder<Summary>} */
	const finder = new Finder("Find services", "Name or tag", statuses, show);
	finder.element.append(scope);
	scope.addEventListener("change", () => {
		setParameter("of", scope.value);
		show();
	});
	root.append(h("h1", {}, "Services"), h("section", { class: "panel" }, finder.element, services.table, note));
	repeat(2000, signal, async () => {
		all = await get("/v1/hearsay/services", signal);
		show();
	});
	return "Services";
}

/**
 * @param {Summary} s
 * @returns {[string, number][]} how many instances have each status that occurs, the worst first
 */
export function partsOf(s) {
	const counts = [s.critical, s.lost, s.last_resort, s.warning, s.maintenance, s.passing];
	return statuses.map((status, i) => /** @type {[string, number]} */ ([status, counts[i]])).filter(([, n]) => n > 0);
}

/**
 * @param {Summary} s
 * @returns {string} the status of its best healthy instance, or else that of its worst instance
 */
export function stateOfService(s) {
	if (s.passing > 0) {
		return "passing";
	}
	return s.warning > 0 ? "warning" : partsOf(s)[0]?.[0];
}

/** @param {Summary} s */
export function words(s) {
	return partsOf(s).reverse().map(([status, n]) => `${n} ${phrases[status] ?? status}`).join(", ") || "no instances";
}

/** @param {string[]} all */
function tags(all) {
	return all.map((t) => h("span", { class: "tag" }, t));
}

/**
 * Draws how the instances do. The words below it say the same.
 *
 * @param {Summary} s
 */
function bar(s) {
	const parts = partsOf(s).reverse();
	const all = parts.reduce((sum, [, n]) => sum + n, 0);
	const pieces = parts.flatMap(([status, n]) => Array.from({ length: Math.ceil((20 * n) / all) }, () => h("i", { class: `piece ${status}` })));
	return h("div", { class: "bar", "aria-hidden": "true" }, ...pieces);
}

/** @param {Instance} i */
function statusOf(i) {
	return i.lost ? "lost" : i.held ? "last-resort" : i.status;
}

/** @param {Instance} i */
function reasonOf(i) {
	return brief(i.lost ? withClocks(i.reason) : i.reason, 300); // the output of a check stays as it is
}

/** @param {Instance} i */
function addressOf(i) {
	return i.address.replace(/^\[?(.*?)\]?:0$/, "$1"); // it has no port
}

/** @param {Instance[]} found */
function overview(found) {
	const lost = found.filter((i) => i.lost).length;
	const held = found.filter((i) => i.held).length;
	return [
		counted(found.length, "instance"),
		lost > 0 && `${lost} lost with ${lost === 1 ? "its node" : "their nodes"}`,
		held > 0 && `${held} offered only as a last resort`,
	].filter(Boolean).join(", ");
}

/**
 * @param {string} service
 * @param {AbortSignal} signal
 * @returns {Promise<Instance[]>}
 */
export function instancesOf(service, signal) {
	return get(`/v1/hearsay/services/${encodeURIComponent(service)}/instances`, signal);
}

/** @type {import("../main.js").Page} */
export async function servicePage({ root, cluster, name, signal }) {
	const head = h("p", { class: "quiet", role: "status" });
	const instances = table(["Instance", "Status", "Node", "Address", "Tags"], "Instances of the service, unhealthy first");
	const rest = h("p", { class: "quiet" });
	let all = await instancesOf(name, signal);
	const show = () => {
		const texts = (/** @type {Instance} */ i) => [i.id, i.node, i.address, i.reason, ...i.tags, ...Object.entries(i.meta ?? {}).map((pair) => pair.join("="))];
		const found = finder.select(all, texts, (i, status) => statusOf(i) === status).sort((a, b) => statuses.indexOf(statusOf(a)) - statuses.indexOf(statusOf(b)));
		fill(head, [all.length === 0 ? cluster.none(["service", "node"], "This service has no instances.") : overview(all)]);
		instances.table.hidden = found.length === 0;
		rest.textContent = remainder(found.length, listMax, all.length > 0 ? "No matching instances." : "");
		list(instances.body, found.slice(0, listMax), (i) => JSON.stringify([i.node, i.id]), (i) => [
			h("td", {}, h("a", { href: instanceLink(name, i.node, i.id) }, i.id)),
			h("td", {}, badge(statusOf(i)), i.reason && h("div", { class: "quiet" }, reasonOf(i))),
			h("td", {}, h("a", { href: nodeLink(i.node) }, i.node)),
			h("td", { class: "code" }, addressOf(i)),
			h("td", {}, ...tags(i.tags)),
		], () => h("tr"));
	};
	/** @type {Finder<Instance>} */
	const finder = new Finder("Find instances", "ID, node, address, tag or metadata", statuses, show);
	root.append(h("div", { class: "head" }, h("h1", {}, name), head, eventsLink({ service: name })), h("section", { class: "panel" }, finder.element, instances.table, rest));
	show();
	repeat(2000, signal, async () => {
		all = await instancesOf(name, signal);
		show();
	});
	return name;
}

/** @type {import("../main.js").Page} */
export async function instancePage({ root, cluster, parts: [service = "", node = "", id = ""], signal }) {
	const status = h("span");
	const about = h("dl");
	const meta = h("dl");
	const checks = checkTable("Checks of the instance and of its node", cluster);
	const look = async () => {
		const [all, ofNode] = await Promise.all([instancesOf(service, signal), checksOfNode(node, signal)]);
		const i = all.find((i) => i.node === node && i.id === id);
		const own = ofNode.filter((c) => c.ServiceID === id || !c.ServiceID);
		fill(status, [i ? badge(statusOf(i)) : cluster.none(["service", "node"], "This instance is not registered.")]);
		fill(about, terms([
			["ID", id], ["Service", h("a", { href: `#/service/${encodeURIComponent(service)}` }, service)], ["Node", h("a", { href: nodeLink(node) }, node)],
			["Address", i && addressOf(i)], ["Tags", i && i.tags.length > 0 && h("span", {}, ...tags(i.tags))], ["Reason", i && reasonOf(i)],
		]));
		const pairs = Object.entries(i?.meta ?? {});
		fill(meta, pairs.length === 0 ? terms([["None", " "]]) : terms(pairs.map(([key, value]) => [key, h("code", {}, value)])));
		checks.show(own);
		maintenance.element.hidden = !i;
		maintenance.show(cluster.pulse?.info.self.name === node, own.some((c) => c.ServiceID && statusOfCheck(c) === "maintenance"));
	};
	const maintenance = new Maintenance(id, `/v1/agent/service/maintenance/${encodeURIComponent(id)}`, look);
	await look();
	root.append(h("div", { class: "head" }, h("h1", {}, id), status, eventsLink({ service: id, node }), maintenance.element),
		h("div", { class: "columns" }, h("section", { class: "panel" }, h("h2", {}, "Instance"), about), h("section", { class: "panel" }, h("h2", {}, "Metadata"), meta)),
		h("section", { class: "panel" }, h("h2", {}, "Checks"), checks.table));
	repeat(2000, signal, look);
	return id;
}

/**
 * @param {string} caption
 * @param {import("../cluster.js").Cluster} cluster
 * @returns {{ table: HTMLElement, show: (checks: Check[]) => void }} a table of checks, the worst first
 */
export function checkTable(caption, cluster) {
	const all = table(["Check", "Status", "Output"], caption);
	const delay = h("small", { class: "quiet" }, "While a status stays the same, the output here can be minutes old, or hours if the check passes. The dashboard of the agent that runs a check shows its present output.");
	const none = h("p", { class: "quiet", hidden: true }, "No check is listed.");
	return {
		table: h("div", {}, all.table, delay, none),
		show(checks) {
			all.table.hidden = checks.length === 0;
			none.hidden = checks.length > 0;
			delay.hidden = !checks.some((c) => c.Output && c.CheckID !== "serfHealth" && isRemote(c, cluster));
			const absence = checks.find((c) => c.CheckID === "serfHealth")?.Output;
			list(all.body, [...checks].sort(worstFirst), (c) => c.CheckID, (c) => [
				h("td", {}, c.CheckID === "serfHealth" ? "Gossip" : c.Name || c.CheckID, c.ServiceName && h("div", { class: "quiet" }, c.ServiceName)),
				h("td", {}, badge(statusOfCheck(c)), sinceOf(c)), h("td", {}, ...outputOf(c, cluster, absence)),
			], () => h("tr"));
		},
	};
}

/** How many bytes of a check's output reach other agents. Up to three fewer do if the next character does not fit. */
const publishedMax = 512;

/**
 * @param {Check} c
 * @param {import("../cluster.js").Cluster} cluster
 * @returns {boolean} whether another member runs it
 */
function isRemote(c, cluster) {
	return [...cluster.members.values()].some((m) => !m.self && m.name === c.Node) && c.Node !== cluster.pulse?.info.self.name;
}

/**
 * @param {Check} c
 * @param {import("../cluster.js").Cluster} cluster
 * @param {string} [absence] the agent's words on the node. All checks of a node that is gone have these as their output.
 * @returns {import("../dom.js").Child[]} all that this agent has of its output
 */
function outputOf(c, cluster, absence) {
	const isCut = new Blob([c.Output]).size > publishedMax - 4 && isRemote(c, cluster);
	return [
		h("div", { class: "code output" }, c.Output === absence ? withClocks(c.Output) : c.Output || c.Notes),
		isCut && h("small", { class: "quiet" }, `Only the first ${publishedMax} bytes are shared. The dashboard of the agent that runs the check shows more.`),
	];
}
