// Services with their effective status, and the reason for it.

import { get, repeat } from "../agent.js";
import { fill, h, list, table } from "../dom.js";
import { counted } from "../format.js";

/** @typedef {{ name: string, tags: string[], passing: number, warning: number, critical: number, maintenance: number, lost: number, last_resort: number }} Summary */
/** @typedef {{ id: string, node: string, address: string, tags: string[], status: string, reason: string, held: boolean, lost: boolean }} Instance */

/** @type {Record<string, string>} */
const moods = { passing: "alive", warning: "suspect", critical: "dead", maintenance: "left", lost: "dead", "last resort": "suspect" };
/** @type {Record<string, string>} */
const phrases = { maintenance: "in maintenance", "last resort": "as a last resort" };

/** @type {import("../main.js").Page} */
export function servicesPage({ root, signal }) {
	const search = h("input", { type: "search", "aria-label": "Find services", placeholder: "Name or tag" });
	const services = table(["Service", "Instances", "Tags"], "Services and how their instances do");
	const note = h("p", { class: "empty", role: "status" }, "Loading");
	/** @type {Summary[]} */
	let all = [];
	root.append(h("h1", {}, "Services"), h("section", { class: "panel" }, h("label", { class: "search" }, search), services.table, note));
	const show = () => {
		const wanted = search.value.trim().toLowerCase();
		const found = all.filter((s) => [s.name, ...s.tags].some((text) => text.toLowerCase().includes(wanted))).sort((a, b) => trouble(b) - trouble(a));
		services.table.hidden = found.length === 0;
		note.hidden = found.length > 0;
		note.textContent = all.length > 0 ? "No service is found." : "Nobody offers a service yet. \"hearsay register\" adds one.";
		list(services.body, found.slice(0, 500), (s) => s.name, (s) => [
			h("td", {}, h("a", { href: `#/service/${encodeURIComponent(s.name)}` }, s.name)),
			h("td", {}, bar(s), h("small", { class: "quiet" }, words(s))),
			h("td", {}, ...s.tags.slice(0, 12).map((t) => h("span", { class: "tag" }, t))),
		], () => h("tr"));
	};
	search.addEventListener("input", show);
	repeat(2000, signal, async () => {
		all = await get("/v1/hearsay/services", signal);
		show();
	});
	return "Services";
}

/** @param {Summary} s */
function trouble(s) {
	return s.critical + s.lost + s.last_resort > 0 ? 2 : s.warning > 0 ? 1 : 0;
}

/** @param {Summary} s */
function parts(s) {
	return /** @type {[string, number][]} */ ([["passing", s.passing], ["warning", s.warning], ["last resort", s.last_resort], ["critical", s.critical], ["lost", s.lost], ["maintenance", s.maintenance]]).filter(([, n]) => n > 0);
}

/** @param {Summary} s */
function words(s) {
	return parts(s).map(([status, n]) => `${n} ${phrases[status] ?? status}`).join(", ") || "no instances";
}

/**
 * Draws how the instances do. The words below it say the same.
 *
 * @param {Summary} s
 */
function bar(s) {
	const pieces = parts(s).flatMap(([status, n]) => Array.from({ length: Math.ceil((20 * n) / parts(s).reduce((sum, [, m]) => sum + m, 0)) }, () => h("i", { class: `piece ${moods[status]}` })));
	return h("div", { class: "bar", "aria-hidden": "true" }, ...pieces);
}

/** @param {Instance} i */
function statusOf(i) {
	return i.lost ? "lost" : i.held ? "last resort" : i.status;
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

/** @type {import("../main.js").Page} */
export async function servicePage({ root, name, signal }) {
	const head = h("p", { class: "quiet", role: "status" });
	const instances = table(["Status", "Node", "Address", "Tags"], "Instances of the service");
	root.append(h("h1", {}, name), head, h("section", { class: "panel" }, instances.table));
	const path = `/v1/hearsay/services/${encodeURIComponent(name)}/instances`;
	const show = (/** @type {Instance[]} */ found) => {
		fill(head, [found.length === 0 ? "Nobody offers it." : overview(found)]);
		instances.table.hidden = found.length === 0;
		list(instances.body, found.slice(0, 1000), (i) => `${i.node}/${i.id}`, (i) => [
			h("td", { class: moods[statusOf(i)] }, h("span", { class: "mark" }), h("span", { class: "word" }, statusOf(i)), i.reason && h("div", { class: "quiet" }, i.reason)),
			h("td", {}, h("a", { href: `#/member/${encodeURIComponent(i.node)}` }, i.node)),
			h("td", { class: "code" }, i.address),
			h("td", {}, ...i.tags.map((t) => h("span", { class: "tag" }, t))),
		], () => h("tr"));
	};
	show(await get(path, signal));
	repeat(2000, signal, async () => show(await get(path, signal)));
	return name;
}
