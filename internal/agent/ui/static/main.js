// The frame around the pages: navigation, the state of the agent, and what needs attention on every page.

import { Refused } from "./agent.js";
import { Cluster } from "./cluster.js";
import { h } from "./dom.js";
import { counted } from "./format.js";
import { showNotes } from "./notes.js";
import { askToken, signOut, token, tokens } from "./token.js";
import { keepPosition, pathParts } from "./view.js";
import { clusterPage } from "./views/cluster.js";
import { eventsPage } from "./views/events.js";
import { factsPage } from "./views/facts.js";
import { gossipPage } from "./views/gossip.js";
import { mapsPage } from "./views/maps.js";
import { memberPage } from "./views/member.js";
import { membersPage } from "./views/members.js";
import { instancePage, servicePage, servicesPage } from "./views/services.js";

/**
 * @typedef {object} Place what a page is opened with
 * @property {HTMLElement} root
 * @property {Cluster} cluster
 * @property {string} name the rest of the address: a member, a service, a key
 * @property {string[]} parts the same, as its slashes divide it
 * @property {AbortSignal} signal aborted when the reader leaves the page
 */

/** @typedef {(place: Place) => string | Promise<string>} Page shows itself, and returns its title */

/** @type {Record<string, Page>} */
const pages = {
	"": clusterPage, members: membersPage, member: memberPage, services: servicesPage, service: servicePage, instance: instancePage,
	facts: factsPage, maps: mapsPage, events: eventsPage, gossip: gossipPage, health: gossipPage, // its former address
};
const links = [["", "Cluster"], ["services", "Services"], ["facts", "KV store"], ["maps", "Maps"], ["events", "Events"], ["gossip", "Gossip"]];

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

const cluster = new Cluster();
let leave = new AbortController();

/** Whether the page could not be opened, since the agent did not answer. */
let failed = false;

/**
 * @param {string[]} parts of an address
 * @returns {string[] | undefined} the texts that they stand for; none, if one stands for no text
 */
function decoded(parts) {
	try {
		return parts.map(decodeURIComponent);
	} catch {
		return undefined;
	}
}

async function open() {
	leave.abort();
	leave = new AbortController();
	const { signal } = leave;
	const [page = "", ...rest] = pathParts();
	const here = { members: "", member: "", service: "services", instance: "services", health: "gossip" }[page] ?? page;
	element("nav").replaceChildren(...links.map(([to, text]) => h("a", { href: `#/${to}`, "aria-current": to === here && "page" }, text)), h("a", { href: "sim/" }, "Explorer"));
	const root = element("main");
	root.replaceChildren();
	keepPosition(signal);
	failed = false;
	try {
		const parts = decoded(rest);
		const title = await (parts && Object.hasOwn(pages, page) ? pages[page] : missing)({ root, cluster, name: parts?.join("/") ?? "", parts: parts ?? [], signal });
		if (!signal.aborted) {
			document.title = `${title} · hearsay`;
		}
	} catch (error) {
		if (!signal.aborted) {
			failed = !(error instanceof Refused) || error.status >= 500;
			root.replaceChildren(h("p", { class: "empty", role: "alert" }, error instanceof Refused ? error.message : "The agent is not responding."));
		}
	}
}

/** @type {Page} */
function missing({ root }) {
	root.append(h("p", { class: "empty" }, "There is no such page. ", h("a", { href: "#/" }, "See the cluster"), "."));
	return "Not found";
}

function showLink() {
	const link = element("link");
	const info = cluster.pulse?.info;
	link.classList.toggle("lost", !cluster.linked);
	const text = cluster.refusal ? "The agent requires a token" : !cluster.linked ? "The agent is not responding" : info ? `${info.self.name} sees ${counted(info.counts.alive, "live member")}` : "";
	if (link.textContent !== text) {
		link.textContent = text;
	}
}

/** Shows the buttons of a demonstration, if this is one. */
async function showDemo() {
	if (cluster.pulse?.info.demo && !document.body.classList.contains("demo")) {
		document.body.classList.add("demo");
		const { panel } = await import("./demo/panel.js");
		element("problems").before(panel(cluster)); // so that problems do not move the buttons
	}
}

cluster.addEventListener("link", () => {
	document.body.classList.toggle("lost", !cluster.linked);
	showLink();
	showNotes(element("notes"), cluster);
});
cluster.addEventListener("explained", () => showNotes(element("notes"), cluster));
cluster.addEventListener("pulse", () => {
	showLink();
	showNotes(element("notes"), cluster);
	showDemo();
	element("change-token").hidden &&= !cluster.pulse?.hides;
	if (failed) {
		open();
	}
});
element("change-token").addEventListener("click", async () => {
	if (await askToken("")) {
		open();
	}
});
const showSignOut = () => { element("sign-out").hidden = !token(); };
tokens.addEventListener("change", showSignOut);
showSignOut();
element("sign-out").addEventListener("click", signOut);
element("skip").addEventListener("click", (e) => {
	e.preventDefault(); // the fragment of the address names the page
	element("main").focus();
});
addEventListener("hashchange", async () => {
	await open();
	element("main").focus({ preventScroll: true });
});
cluster.run(new AbortController().signal);
open();
