// The buttons of "hearsay demo": they do something to its real nodes, and the pages show what follows.

import { Refused, get, repeat, send } from "../agent.js";
import { fill, h } from "../dom.js";
import { pathParts } from "../view.js";
import { Carts } from "./carts.js";
import { LoadChart } from "./load.js";
import { Trails } from "./trails.js";

/**
 * @typedef {{ id: string, name: string, running: boolean, paused: boolean, serves: boolean, holds: boolean }} DemoNode
 * @typedef {{ nodes: DemoNode[], cut: boolean, loss: number, load: import("./load.js").Load, trails: import("./tree.js").Head[],
 *   map: import("./carts.js").MapView }} State
 * @typedef {{ said: string, trail?: number, state: State }} Outcome
 */

const path = "/v1/hearsay/demo/";
const welcome = "These are real nodes on this computer, with no leader. Use the buttons, and watch how updates spread. " +
	"A write travels down a tree, so each node receives one copy. Suspicions and repairs go to random peers, so they spread even if the tree is broken.";
const losses = [0, 0.1, 0.3, 0.5];

/** @param {DemoNode} n */
const works = (n) => n.running && !n.paused;

/** @type {(s: State, nodes: DemoNode[]) => boolean} */
const isAny = (_, nodes) => nodes.length > 0;

/** Each button: what it asks for, its text, and whether it can do anything with the chosen node, or with one of all if none is chosen.
 * @type {[string, string, (s: State, nodes: DemoNode[]) => boolean][][]} */
const groups = [
	[["fact", "Set a key", isAny], ["event", "Send a message", isAny], ["service", "Register a service", isAny]],
	[["kill", "Kill", (_, nodes) => nodes.some((n) => n.running && !n.serves)], ["restart", "Restart", (_, nodes) => nodes.some((n) => !n.running)],
		["pause", "Pause", (_, nodes) => nodes.some((n) => works(n) && !n.serves)], ["resume", "Resume", (_, nodes) => nodes.some((n) => n.paused)]],
	[["cut", "Partition", (s) => !s.cut], ["heal", "Heal", (s) => s.cut], ["overload", "Overload", (s) => !s.load.filled]],
];

/**
 * Shows the buttons.
 *
 * @param {import("../cluster.js").Cluster} cluster
 * @returns {HTMLElement}
 */
export function panel(cluster) {
	/** @type {State | undefined} */
	let state;
	const said = h("p", { id: "said", role: "status" }, welcome);
	/** Whether the open page is about a member that is not known yet, or is no node of the demo. The reader would take the buttons for its own. */
	let isUnclear = false;
	const node = h("select", { id: "demo-node", onchange: () => {
		isUnclear = false;
		enable();
	} });
	const loss = h("select", { id: "demo-loss", onchange: () => press("lose") }, ...losses.map((l) => h("option", { value: l }, `${100 * l} %`)));
	const buttons = groups.flat().map(([action, text]) => h("button", { type: "button", class: "plain", name: action, disabled: true, onclick: () => press(action) }, text));

	const chart = new LoadChart();
	const trails = new Trails(path);
	const carts = new Carts();
	cluster.exhibit = trails.element;
	cluster.mapExhibit = carts.details;
	/** Whether the page has had something to show. If not, it sets a fact itself. */
	let opened = false;

	const enable = () => {
		const nodes = state?.nodes.filter((n) => !isUnclear && (!node.value || n.id === node.value)) ?? [];
		groups.flat().forEach(([, , can], i) => buttons[i].toggleAttribute("disabled", !state || !can(state, nodes)));
	};
	const follow = () => { // the node that the reader looks at is the one to do something to
		const focused = state?.nodes.find((n) => n.id === cluster.focused);
		if (focused) {
			node.value = focused.id;
		}
		isUnclear = !focused && cluster.focused !== "";
		enable();
	};
	const firstServer = cluster.pulse?.info.self.id;
	let isReloading = false;
	/**
	 * Loads the page again if another demo has taken the place of this one, since all that it shows is about the old nodes.
	 *
	 * @param {string | undefined} server the ID of the node that serves the page now
	 */
	const reloadIfReplaced = (server) => {
		if (server === firstServer || isReloading) {
			return;
		}
		isReloading = true;
		const [page, id] = pathParts();
		const shown = page === "member" && state?.nodes.find((n) => n.id === id);
		if (shown) { // the new node has the same name, and another ID
			history.replaceState(null, "", `#/member/${shown.name}`);
		}
		location.reload();
	};
	/** @param {State} next */
	const show = (next) => {
		reloadIfReplaced(next.nodes.find((n) => n.serves)?.id);
		const isFirst = !state;
		state = next;
		const chosen = node.value;
		fill(node, [h("option", { value: "" }, "any node"), ...next.nodes.map((n) => h("option", { value: n.id }, n.name + condition(n)))]);
		node.value = chosen;
		loss.value = String(next.loss);
		if (isFirst) {
			follow();
		} else {
			enable();
		}
		chart.take(next.load, next.nodes.length);
		carts.take(next.map);
		trails.take(next.trails);
		opened ||= next.trails.some((t) => t.kind === "fact");
		if (!opened && cluster.pulse?.info.counts.alive === next.nodes.length) {
			opened = true;
			setTimeout(() => said.textContent === welcome && press("fact", true), 1000); // when the others know each other, too
		}
	};
	/**
	 * @param {string} action
	 * @param {boolean} [quietly]
	 */
	const press = async (action, quietly) => {
		opened = true;
		try {
			/** @type {Outcome} */
			const outcome = await send(path + action, { node: node.value, loss: Number(loss.value) });
			said.textContent = quietly ? said.textContent : outcome.said;
			if (outcome.trail) {
				trails.play(outcome.trail, true);
			} else if (["kill", "pause", "cut", "heal"].includes(action)) {
				trails.release(action === "heal");
			}
			show(outcome.state);
		} catch (error) {
			said.textContent = error instanceof Refused ? `That cannot be done: ${error.message}.` : "The demo is not responding.";
		}
	};
	cluster.addEventListener("focus", follow);
	cluster.addEventListener("pulse", () => reloadIfReplaced(cluster.pulse?.info.self.id));
	const never = new AbortController().signal;
	repeat(1000, never, async () => show(await get(path, never)));

	let next = 0;
	const bar = groups.map((group) => h("span", { class: "group" }, ...buttons.slice(next, next += group.length)));
	return h("section", { id: "demo", "aria-label": "Demonstration" }, // the buttons come first, so that no text moves them
		h("div", { class: "buttons" }, h("label", {}, "Node ", node), ...bar, h("label", {}, "Packet loss ", loss)), said, carts.strip, chart.element);
}

/** @param {DemoNode} n */
function condition(n) {
	return n.serves ? " (serves this page)" : !n.running ? " (down)" : n.paused ? " (paused)" : n.holds ? " (holds the map)" : "";
}
