// The explorer: settings lead to a run, and the page shows one of its rounds.

import { fill, h, table } from "../dom.js";
import { counted } from "../format.js";
import { link, most, read, toy } from "./address.js";
import { chart, frame, line, mark, stacks } from "./chart.js";
import { dots } from "./dots.js";
import { named, play } from "./engine.js";
import { people } from "./people.js";
import { protocols } from "./protocol.js";
import { predict } from "./theory.js";
import { details, kind, messages, news, opening, outlook, price, sent, verdict } from "./words.js";

/** @typedef {import("./protocol.js").Settings} Settings */

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const slider = /** @type {HTMLInputElement} */ (element("slider"));

/** What is shown. */
let shown = prepare(toy);
let at = 0;
/** Set while rounds play by themselves. */
let player = 0;
/** Writes the address a little later: browsers refuse to do it often. */
let writer = 0;

/** @param {Settings} settings */
function prepare(settings) {
	const run = play(settings);
	const theory = predict(settings);
	// Other runs show what is chance. A page that opens at once matters more than many of them.
	const cost = run.rounds.reduce((sum, round) => sum + sent(round) + round.asked, run.rounds.length * settings.nodes / 10);
	const others = Array.from({ length: Math.min(20, Math.floor(400_000 / cost)) }, (_, i) => play(settings, i + 1));
	return { settings, run, theory, others };
}

const last = () => shown.run.rounds.length - 1;

/** Shows what the address says. */
function open() {
	pause();
	clearTimeout(writer);
	const { settings, round, problems } = read(new URLSearchParams(location.search));
	fill(element("notes"), problems.map(({ name, text, want, instead }) =>
		h("li", {}, `The URL sets ${name}=${text}, but it has to be ${want}. The page uses ${instead} instead.`)));
	shown = prepare(settings);
	at = Math.min(round, last());
	showSettings();
	show(false);
}

/** @param {string} address */
function visit(address) {
	history.pushState(null, "", address);
	open();
}

/**
 * Goes to a round.
 *
 * @param {number} round
 * @param {boolean} [moving] whether messages fly
 */
function go(round, moving = false) {
	at = Math.max(0, Math.min(round, last()));
	show(moving && !matchMedia("(prefers-reduced-motion: reduce)").matches);
	clearTimeout(writer);
	writer = setTimeout(() => history.replaceState(null, "", link(shown.settings, at)), 300);
}

function next() {
	if (at < last()) {
		go(at + 1, true);
	} else {
		go(0);
	}
}

function pause() {
	clearInterval(player);
	player = 0;
	element("play").textContent = "Play";
}

function playOrPause() {
	if (player) {
		pause();
		return;
	}
	const rounds = last();
	const step = () => {
		go(at + Math.max(1, Math.round(rounds / 60)), true);
		if (at === rounds) {
			pause();
		}
	};
	// The text of a round takes time to read if nodes have names. A run of many rounds is faster.
	const pace = shown.settings.nodes <= named ? 2200 : 700;
	player = setInterval(step, Math.min(pace, Math.max(100, 30_000 / rounds)));
	element("play").textContent = "Pause";
	at = at === rounds ? 0 : at;
	step();
}

/** Shows what does not change with the round. */
function showSettings() {
	const { settings, run } = shown;
	element("rules").textContent = opening(settings);
	element("command").textContent = command(settings);
	slider.max = String(last());
	fill(element("legend"), [["aware", "knows it"], ["fresh", "has just heard it"], ["unaware", "does not know it"], ["away", kind(settings) === "people" ? "is away" : "is dead"]]
		.filter(([state]) => state !== "away" || run.dead.includes(1))
		.map(([state, text]) => h("span", {}, h("i", { class: `sign ${state}` }), text)));
	showSizes();
	showForm();
	showTable();
	element("verdict").textContent = verdict(run, shown.theory);
	element("price").textContent = price(run, shown.theory.copies);
}

/** Offers the same rules among more nodes, and says how little longer it takes. */
function showSizes() {
	const sizes = [7, 100, 1000, 10_000].map((nodes) => {
		const settings = { ...shown.settings, nodes, fanout: Math.min(shown.settings.fanout, nodes - 1) };
		return h("a", { href: link(settings), "aria-current": nodes === shown.settings.nodes && "page" },
			h("b", {}, counted(nodes, "node").replace("7 nodes", "7 people")), h("small", {}, outlook(settings, predict(settings))));
	});
	fill(element("sizes"), sizes);
}

/** @param {Settings} settings @returns {string} the command that plays the same run */
function command({ nodes, fanout, protocol, loss, dead, seed }) {
	return `hearsay sim spread --order sync --trials 1 --nodes ${nodes} --fanout ${fanout} --protocol ${protocol} --loss ${loss} --dead ${dead} --seed ${seed}`;
}

function showTable() {
	const { run, theory } = shown;
	const { table: whole, body } = table(["Round#", "Know it#", "Theory#", "Messages#"], "All rounds");
	/** @param {string | number} text */
	const cell = (text) => h("td", { class: "number" }, text);
	const rowsMax = 200;
	run.rounds.slice(0, rowsMax).forEach((round, i) => {
		const expected = theory.informed[Math.min(i, theory.informed.length - 1)] * run.live;
		body.append(h("tr", {}, cell(i), cell(round.know.toLocaleString("en")), cell(expected.toLocaleString("en", { maximumFractionDigits: 1 })), cell(sent(round).toLocaleString("en"))));
	});
	const more = run.rounds.length - rowsMax;
	fill(element("table"), [whole, more > 0 && h("p", { class: "quiet" }, `… and ${counted(more, "more round")}.`)]);
}

/** The fields of the form in place of "protocol": what stands in front of them, and their bounds. */
const fields = /** @type {const} */ ([
	["nodes", "People or nodes", 2, most.nodes], ["fanout", "Fanout (contacts per round)", 1, most.fanout],
	["loss", "Message loss, in %", 0, most.loss * 100], ["dead", "Away or dead, in %", 0, most.dead * 100], ["seed", "Random seed", 0, most.seed],
]);

/** @param {string} name */
const isShare = (name) => name === "loss" || name === "dead";

const form = /** @type {HTMLFormElement} */ (element("settings"));

function makeForm() {
	const labels = fields.map(([name, text, min, max]) =>
		h("label", {}, text, h("input", { name, type: "number", min, max, step: isShare(name) ? "any" : 1 })));
	labels.splice(2, 0, h("label", {}, "Protocol", h("select", { name: "protocol" }, ...protocols.map((protocol) => h("option", {}, protocol)))));
	form.prepend(...labels);
}

/** Gives the fields their values. They stay the same elements, so that a reader stays where they are. */
function showForm() {
	const { settings } = shown;
	for (const [name, value] of Object.entries(settings)) {
		const field = /** @type {HTMLInputElement} */ (form.elements.namedItem(name));
		field.value = isShare(name) ? String(Number((Number(value) * 100).toPrecision(12))) : String(value);
	}
	element("wrong").textContent = "";
}

/** Takes the settings of the form, if they are right. */
function change() {
	const query = new URLSearchParams();
	for (const [name, value] of new FormData(form)) {
		query.set(name, isShare(name) && value !== "" ? `${value}%` : String(value));
	}
	const empty = [...form.elements].filter((field) => field instanceof HTMLInputElement && field.value === "");
	const { settings, problems } = read(query);
	const label = (/** @type {string} */ wrong) => fields.find(([name]) => name === wrong)?.[1];
	const complaint = empty.length > 0 ? "Each field needs a number." : problems.map(({ name, want }) => `“${label(name)}” has to be ${want}.`).join(" ");
	element("wrong").textContent = complaint;
	if (!complaint && link(settings) !== link(shown.settings)) {
		visit(link(settings));
	}
}

/**
 * Shows the round.
 *
 * @param {boolean} moving
 */
function show(moving) {
	const { run } = shown;
	element("heading").textContent = at === 0 ? "Before the first round" : `Round ${at.toLocaleString("en")}`;
	element("news").textContent = news(run, at);
	fill(element("details"), details(run, at).map(({ text, news }) => h("li", { class: news && "news" }, text)));
	element("next").textContent = at < last() ? "Next round" : "Start again";
	element("round").textContent = `${at.toLocaleString("en")} of ${last().toLocaleString("en")}`;
	slider.value = String(at);
	showPicture(moving);
	showCharts();
}

/** @param {boolean} moving */
function showPicture(moving) {
	const { run, settings } = shown;
	const place = element("picture");
	if (settings.nodes <= named) {
		place.replaceChildren(people(run, at, moving));
		return;
	}
	const canvas = place.querySelector("canvas") ?? h("canvas", { "aria-hidden": "true" });
	if (!canvas.isConnected) {
		place.replaceChildren(canvas);
	}
	dots(canvas, run, at);
}

function showCharts() {
	const { run, theory, others } = shown;
	const curve = element("curve"), cost = element("cost");
	const rounds = Math.max(last(), ...others.map((other) => other.rounds.length - 1));
	const know = run.rounds.map((round) => round.know / run.live);
	const expected = theory.informed.slice(0, rounds + 1);
	const shares = frame(curve.clientWidth, rounds, 1, 0.5, (value) => `${Math.round(value * 100)} %`);
	curve.replaceChildren(chart(shares, `${verdict(run, theory)} The table below has the figures.`, [
		...others.map((other) => line(shares, other.rounds.map((round) => round.know / other.live), "others")),
		line(shares, know, "this ahead"), line(shares, expected, "theory"), line(shares, know.slice(0, at + 1), "this"), mark(shares, at),
	]));
	const highest = run.rounds.reduce((top, round) => Math.max(top, sent(round)), 1);
	const bars = frame(cost.clientWidth, last(), highest, 1, (value) => value.toLocaleString("en", { notation: "compact" }));
	cost.replaceChildren(chart(bars, `${counted(messages(run), "message")} in ${counted(last(), "round")}. The table below has the figures.`, stacks(bars, [
		["news", run.rounds.map(({ count }) => count.news)],
		["known", run.rounds.map(({ count }) => count.known + count.late)],
		["lost", run.rounds.map(({ count }) => count.lost + count.dead)],
	]).concat(mark(bars, at))));
}

element("next").addEventListener("click", () => {
	pause();
	next();
});
element("play").addEventListener("click", playOrPause);
element("other").addEventListener("click", () => visit(link({ ...shown.settings, seed: Math.floor(Math.random() * 10_000) })));
slider.addEventListener("input", () => {
	pause();
	go(Number(slider.value));
});
form.addEventListener("change", change);
form.addEventListener("submit", (event) => {
	event.preventDefault();
	change();
});
element("sizes").addEventListener("click", (event) => {
	const to = event.target instanceof Element && event.target.closest("a");
	if (to && !event.ctrlKey && !event.metaKey && !event.shiftKey) {
		event.preventDefault();
		visit(to.href);
	}
});
addEventListener("popstate", open);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => show(false));
makeForm();
new ResizeObserver(() => show(false)).observe(element("curve"));
open();
