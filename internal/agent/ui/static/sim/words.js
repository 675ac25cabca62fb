// Descriptions of rounds and runs in words.

import { counted } from "../format.js";
import { named } from "./engine.js";
import { deadCount, stops } from "./protocol.js";
import { expectedRounds } from "./theory.js";

/** @typedef {import("./protocol.js").Settings} Settings */
/** @typedef {import("./protocol.js").Protocol} Protocol */
/** @typedef {import("./engine.js").Run} Run */
/** @typedef {import("./engine.js").Contact} Contact */
/** @typedef {import("./theory.js").Theory} Theory */

const names = [
	"Ada", "Ben", "Cleo", "Dan", "Eva", "Finn", "Gina", "Hugo", "Iris", "Jack", "Kim", "Leo", "Mia",
	"Noah", "Olga", "Paul", "Quinn", "Rosa", "Sam", "Tina", "Uma", "Vera", "Will", "Xenia", "Yara", "Zoe",
];

/** @param {number} node */
export const name = (node) => names[node];

/** @param {number} n @returns {string} small numbers as words */
const spelled = (n) => ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"][n] ?? n.toLocaleString("en");

/** @param {string} text */
const capital = (text) => text[0].toUpperCase() + text.slice(1);

/** @param {Settings} settings @returns {string} "people" if they have names */
export const kind = ({ nodes }) => (nodes <= named ? "people" : "nodes");

/** @param {Settings} settings @param {number} n */
const them = (settings, n) => (kind(settings) === "people" ? `${spelled(n)} ${n === 1 ? "person" : "people"}` : counted(n, "node"));

/** @type {Record<Protocol, (others: string) => string>} */
const rules = {
	push: (others) => `everyone who knows it tells ${others}`,
	pull: (others) => `everyone who does not know it asks ${others}`,
	"push-pull": (others) => `everyone calls ${others}, and whoever of the two knows it tells the other`,
	"infect-and-die": (others) => `everyone who has just heard it tells ${others}, and then never speaks of it again`,
	"feedback-counter": (others) => `everyone who knows it tells ${others}, but stops after meeting four others who already knew`,
	"feedback-coin": (others) => `everyone who knows it tells ${others}, but has a one-in-four chance of stopping after each contact who already knew`,
	"blind-counter": (others) => `everyone who knows it tells ${others}, until they have told four others`,
	"blind-coin": (others) => `everyone who knows it tells ${others}, but has a one-in-four chance of stopping after each contact`,
	"median-counter": (others) => `everyone calls ${others}; the two compare how often they have heard it, and stop when it is old news`,
	digest: (others) => `everyone who knows it tells ${others}; once it is widely known, everyone who has not heard it asks one random contact instead`,
};

/** @param {Settings} settings @returns {string} what happens in a round */
export function rule(settings) {
	const one = kind(settings) === "people" ? "one other person" : "one other node";
	const others = `${settings.fanout === 1 ? one : `${spelled(settings.fanout)} others`}, picked at random`;
	return rules[settings.protocol](others);
}

/** @param {Settings} settings @returns {string} what the page shows */
export function opening(settings) {
	const { nodes, loss } = settings;
	const dead = deadCount(settings);
	const scene = kind(settings) === "people"
		? `${capital(spelled(nodes))} people stand in a circle, and Ada has heard a rumor.`
		: `One of ${nodes.toLocaleString("en")} computers has news for all the others.`;
	const away = kind(settings) === "people" ? "away" : "dead";
	return [
		scene,
		dead > 0 && `${capital(spelled(dead))} of them ${dead === 1 ? "is" : "are"} ${away}, and the others do not know that.`,
		`In each round, ${rule(settings)}.`,
		loss > 0 && `${percent(loss)} of the messages get lost.`,
		"Nobody is in charge.",
	].filter(Boolean).join(" ");
}

/** @param {number} share */
export const percent = (share) => `${Number((share * 100).toPrecision(share > 0.99 ? 4 : 3))} %`;

/** @param {string[]} items */
const joined = (items) => (items.length < 2 ? items.join("") : `${items.slice(0, -1).join(", ")} and ${items[items.length - 1]}`);

/** @param {Run} run @param {number} at @returns {string} the news of a round in a sentence or two */
export function news(run, at) {
	const { settings, rounds, live } = run;
	const people = kind(settings) === "people";
	const { know, count } = rounds[at];
	if (at === 0) {
		const alone = live === 1 ? "Nobody else is there to hear it." : "Nobody else knows it yet.";
		return `${people ? "Ada has heard a rumor." : "One node knows it."} ${alone}`;
	}
	const fresh = people ? joined([...run.learnt.keys()].filter((node) => run.learnt[node] === at).map(name)) : count.news.toLocaleString("en");
	const heard = count.news === 0 ? "Nobody new heard it." : `${fresh} heard it${people ? "" : " for the first time"}.`;
	const all = know === live ? `Now ${live === settings.nodes ? "all" : "all who are there"} know it!` : `${know.toLocaleString("en")} of ${live.toLocaleString("en")} know it now.`;
	const end = at === rounds.length - 1 && know < live ? " Nobody speaks of it any more, so the others will never hear it." : "";
	return `${heard} ${know === live && count.news === 0 ? "All know it." : all}${end}`;
}

/** @param {Run} run @param {Contact} contact */
function sentence({ dead }, { from, to, asked, outcome }) {
	const a = name(from), b = name(to);
	if (asked) {
		return {
			news: `${b} asked ${a}, and knows it now.`,
			late: `${b} asked ${a}, but had just heard it.`,
			known: `${b} asked ${a}, but knew already.`,
			lost: `${b} asked ${a}, but the answer was lost.`,
			dead: "", // the dead do not ask
			nothing: dead[from] ? `${b} asked ${a}, who is away.` : `${b} asked ${a}, who had nothing to tell.`,
		}[outcome];
	}
	return `${a} told ${b}${{ news: "", late: ", who had just heard it", known: ", who knew already", lost: ", but the message was lost", dead: ", who is away", nothing: "" }[outcome]}.`;
}

/** The most sentences that are read in a round. */
const sentencesMax = 14;

/**
 * @param {Run} run
 * @param {number} at
 * @returns {{ text: string, news: boolean }[]} what happened in a round, news first
 */
export function details(run, at) {
	const { settings, rounds } = run;
	const { contacts, count } = rounds[at];
	if (at === 0) {
		return run.live === 1 ? [] : [{ text: "Press “Next round” to see where it goes.", news: false }];
	}
	if (kind(settings) === "people") {
		const all = contacts.map((contact) => ({ text: sentence(run, contact), news: contact.outcome === "news" }));
		const sorted = [...all.filter((line) => line.news), ...all.filter((line) => !line.news)];
		const more = sorted.length - sentencesMax;
		const fresh = sorted.slice(sentencesMax).filter((line) => line.news).length;
		const rest = { text: `… and ${more} more, ${fresh === 0 ? "all without" : `${fresh} of them with`} news.`, news: fresh > 0 };
		return more > 1 ? [...sorted.slice(0, sentencesMax), rest] : sorted;
	}
	const lines = [
		[count.news, "message", "told a node that did not know it"],
		[count.late, "message", "reached a node that had just heard it"],
		[count.known, "message", "reached a node that knew it already"],
		[count.lost, "message", "got lost"],
		[count.dead, "message", "went to a dead node"],
		[count.nothing, "question", "found nobody who knew it"],
	];
	return /** @type {[number, string, string][]} */ (lines).filter(([n]) => n > 0)
		.map(([n, thing, what], i) => ({ text: `${counted(n, thing)} ${what}.`, news: i === 0 && count.news > 0 }));
}

/** @param {Run} run @returns {number} all messages that carried the rumor */
export const messages = ({ rounds }) => rounds.reduce((sum, round) => sum + sent(round), 0);

/** @param {Run} run @param {number} expected messages for each node by theory, or NaN @returns {string} */
export function price(run, expected) {
	const total = messages(run);
	const each = kind(run.settings) === "people" ? "person" : "node";
	const there = run.live === run.settings.nodes ? each : each === "person" ? "person who is there" : "living node";
	return `${counted(total, "message")} in all, ${(total / run.live).toFixed(1)} for each ${there}.` +
		(Number.isNaN(expected) ? "" : ` Theory expects ${expected.toFixed(1)}.`);
}

/** @param {import("./engine.js").Round} round */
export const sent = ({ count }) => count.news + count.late + count.known + count.lost + count.dead;

/** @param {Theory} theory @returns {number} the share of nodes that hear it in the end */
const reached = ({ informed }) => informed[informed.length - 1];

/** @param {Settings} settings @param {Theory} theory @returns {string} what theory expects, in a few words */
export function outlook(settings, theory) {
	if (stops(settings.protocol) && reached(theory) < 0.9999995) {
		return `${percent(reached(theory))} hear it`;
	}
	const rounds = Math.round(expectedRounds(theory));
	return rounds > 0 ? `about ${counted(rounds, "round")}` : "";
}

/** @param {Run} run @param {Theory} theory @returns {string} how the run ended, beside theory */
export function verdict({ settings, rounds, live }, theory) {
	const last = rounds.findIndex(({ know }) => know === live);
	const missed = live - rounds[rounds.length - 1].know;
	const end = last >= 0 ? `All know it after ${counted(last, "round")}.` : `${capital(them(settings, missed))} never ${missed === 1 ? "hears" : "hear"} it.`;
	const expected = expectedRounds(theory);
	const about = stops(settings.protocol) && reached(theory) < 0.9999995
		? `that ${percent(reached(theory))} hear it`
		: `${expected.toLocaleString("en", { maximumFractionDigits: 1 })} rounds`;
	return `${end} Theory (${theory.exact ? "the exact Markov chain" : "the mean field"}) expects ${about}.`;
}
