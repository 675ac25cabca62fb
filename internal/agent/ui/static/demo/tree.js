// Draws who told whom as a tree, from left to right, and plays it in slow motion.

/** @typedef {{ from?: string, to: string, way?: string, after_ms: number }} Step */
/** @typedef {{ id: number, kind: string, title: string, time: string, reached: number, lost: number, missing: string[], ending: string, refuted: boolean }} Head */
/** @typedef {Head & { summary: string, steps: Step[], losses: Step[] }} Trail */
/**
 * @typedef {object} Spot a node in the tree
 * @property {string} name
 * @property {Step | undefined} step how the news came; none if it has not
 * @property {Step[]} losses the copies for it that did not arrive
 * @property {Spot | undefined} parent
 * @property {Spot[]} children
 * @property {number} depth
 * @property {number} x of its left end
 * @property {number} y of its middle
 */

const row = 20;
const top = 26;
/** How long a packet is under way on the screen, and the least time between two arrivals, in milliseconds. */
const flight = 900;
const stagger = 70;

/**
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {...(Node | string)} children
 */
function svg(tag, attributes, ...children) {
	const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
	for (const [name, value] of Object.entries(attributes)) {
		element.setAttribute(name, String(value));
	}
	element.append(...children);
	return element;
}

/** @param {number} ms */
function time(ms) {
	return ms >= 1000 ? `${(ms / 1000).toFixed(1)} s` : `${ms >= 10 ? Math.round(ms) : ms.toFixed(1)} ms`;
}

/**
 * @param {Spot} s
 * @returns {string} the class of the way by which the news came
 */
function wayOf({ step, losses }) {
	return !step ? "unreached" : step.way === "pull" || step.way === "anti-entropy" || losses.length > 0 ? "repair"
		: step.way === "rumor" || step.way === "piggyback" ? "rumor" : step.way ?? "";
}

/**
 * Places the nodes that have the news below their senders, and those that only missed copies below the first who tried.
 *
 * @param {Trail} trail
 * @returns {{ spots: Map<string, Spot>, rows: number, depth: number }} in the order of arrival; y counts rows
 */
function arrange(trail) {
	/** @type {Map<string, Spot>} */
	const spots = new Map();
	for (const step of [...trail.steps, ...trail.losses]) {
		if (!spots.has(step.to)) {
			const parent = spots.get(step.from ?? "");
			const losses = trail.losses.filter((l) => l.to === step.to);
			const spot = { name: step.to, step: step.way ? step : undefined, losses, parent, children: [], depth: parent ? parent.depth + 1 : 0, x: 0, y: 0 };
			spots.set(step.to, spot);
			parent?.children.push(spot);
		}
	}
	let rows = 0;
	const place = (/** @type {Spot} */ s) => {
		s.children.forEach(place);
		s.y = s.children.length === 0 ? rows++ : (s.children[0].y + s.children[s.children.length - 1].y) / 2;
	};
	[...spots.values()].filter((s) => !s.parent).forEach(place);
	return { spots, rows, depth: Math.max(...[...spots.values()].map((s) => s.depth)) };
}

/** Tree shows one trail at a time. */
export class Tree {
	element = svg("svg", { role: "img" });
	/** When each node lights up, by the clock of the page. It lasts while the same trail grows.
	 * @type {Map<string, number>} */
	#at = new Map();
	/** Each draws its part of the picture as it is at a time.
	 * @type {((now: number) => void)[]} */
	#parts = [];
	#frame = 0;
	/** When the last node lights up. */
	end = 0;

	/** Makes the next call of show begin at the origin. */
	rewind() {
		this.#at = new Map();
		this.end = 0;
	}

	/**
	 * Draws a trail, and plays what it has not played yet. Arrivals keep their order, but not their distances: a
	 * hop takes microseconds, and a repair seconds.
	 *
	 * @param {Trail} trail
	 * @param {number} width that is free
	 */
	show(trail, width) {
		const { spots, rows, depth } = arrange(trail);
		const pill = width < depth * 130 + 112 ? 94 : 108;
		const column = Math.max(pill + 22, Math.min(300, (width - pill - 4) / Math.max(depth, 1)));
		const whole = depth * column + pill + 4;
		const height = Math.max(row, Math.min(34, 440 / rows));
		const last = spots.get(trail.steps[trail.steps.length - 1].to);
		const route = new Set();
		for (let s = last; s; s = s.parent) {
			route.add(s);
		}
		const still = matchMedia("(prefers-reduced-motion: reduce)").matches;
		let clock = Math.max(performance.now(), this.end);
		for (const s of spots.values()) {
			s.x = 2 + s.depth * column;
			s.y = top + (s.y + 0.5) * height;
			if (s.step && !this.#at.has(s.name)) {
				const hop = (s.losses.length > 0 ? 2 : 1) * flight;
				clock = Math.max(clock + stagger, s.parent ? Math.max(this.#at.get(s.parent.name) ?? 0, performance.now()) + hop : 0);
				this.#at.set(s.name, still ? performance.now() - flight : clock);
			}
		}
		this.end = Math.max(...this.#at.values());
		this.#parts = [];
		const all = [...spots.values()];
		this.element.setAttribute("viewBox", `0 0 ${whole} ${top + rows * height + 2}`);
		this.element.setAttribute("width", String(Math.floor(Math.min(whole, Math.max(width, 0.75 * whole))))); // it scrolls before it becomes illegible
		this.element.setAttribute("aria-label", trail.steps.map((s) => (s.from ? `${s.from} told ${s.to} after ${time(s.after_ms)}` : `${s.to} knew after ${time(s.after_ms)}`)).join(". "));
		this.element.replaceChildren(
			...Array.from({ length: depth + 1 }, (_, d) => svg("text", { class: "hop", x: 2 + d * column + pill / 2, y: 14 }, d === 0 ? "knew first" : `hop ${d}`)),
			...all.flatMap((s) => [...new Set(s.losses.map((l) => l.from ?? ""))].map((from) => this.#loss(/** @type {Spot} */ (spots.get(from)), s, pill))),
			...all.filter((s) => s.step && s.parent).map((s) => this.#edge(s, pill, route.has(s))),
			...all.map((s) => this.#node(s, pill, route.has(s), trail.missing.includes(s.name))));
		cancelAnimationFrame(this.#frame);
		const play = (/** @type {number} */ now) => {
			this.#parts.forEach((draw) => draw(now));
			this.element.classList.toggle("played", now >= this.end);
			if (now < this.end + flight) {
				this.#frame = requestAnimationFrame(play);
			}
		};
		play(performance.now());
	}

	/**
	 * A packet that flies along a curve from one node to another, and leaves a line behind.
	 *
	 * @param {Spot} from
	 * @param {Spot} to
	 * @param {number} pill
	 * @param {number} begin when it leaves
	 * @param {number} reach the part of the way that it gets
	 * @param {SVGElement} head what flies
	 * @param {string} classes
	 */
	#flight(from, to, pill, begin, reach, head, classes) {
		const [x0, x1] = [from.x + pill, to.x];
		const bend = Math.max(24, Math.abs(x1 - x0) / 2);
		const points = Array.from({ length: 41 }, (_, i) => {
			const t = (i / 40) * reach;
			const [a, b, c, d] = [(1 - t) ** 3, 3 * t * (1 - t) ** 2, 3 * t * t * (1 - t), t ** 3];
			return `${(a * x0 + b * (x0 + bend) + c * (x1 - bend) + d * x1).toFixed(1)},${((a + b) * from.y + (c + d) * to.y).toFixed(1)}`;
		});
		const line = svg("polyline", {});
		const group = svg("g", { class: classes }, line, head);
		let drawn = NaN;
		this.#parts.push((now) => {
			const count = Math.round(Math.max(0, Math.min(1, (now - begin) / flight)) * points.length);
			if (count !== drawn) {
				drawn = count;
				group.setAttribute("visibility", count === 0 ? "hidden" : "visible");
				group.classList.toggle("arrived", count === points.length);
				line.setAttribute("points", points.slice(0, count).join(" "));
				head.setAttribute("transform", `translate(${points[Math.max(0, count - 1)]})`);
			}
		});
		return group;
	}

	/**
	 * @param {Spot} s
	 * @param {number} pill
	 * @param {boolean} onRoute
	 */
	#edge(s, pill, onRoute) {
		const begin = (this.#at.get(s.name) ?? 0) - flight;
		return this.#flight(/** @type {Spot} */ (s.parent), s, pill, begin, 1, svg("circle", { r: 4 }), `edge ${wayOf(s)} ${onRoute ? "route" : ""}`);
	}

	/**
	 * @param {Spot} from
	 * @param {Spot} to
	 * @param {number} pill
	 */
	#loss(from, to, pill) {
		const count = to.losses.filter((l) => l.from === from.name).length;
		const cross = svg("g", {}, svg("path", { d: "M-4,-4L4,4M-4,4L4,-4" }), svg("title", {}, `${count} from ${from.name} to ${to.name} did not arrive`));
		return this.#flight(from, to, pill, this.#at.get(from.name) ?? 0, 0.88, cross, "loss");
	}

	/**
	 * @param {Spot} s
	 * @param {number} pill
	 * @param {boolean} onRoute
	 * @param {boolean} isAwaited whether it can still get the news
	 */
	#node(s, pill, onRoute, isAwaited) {
		const group = svg("g", { class: `spot ${wayOf(s)} ${onRoute ? "route" : ""}`, transform: `translate(${s.x},${s.y})` },
			svg("title", {}, !s.step ? `${s.name} has not received the update` : s.parent ? `${s.parent.name} told ${s.name} (${s.step.way})` : s.name),
			svg("rect", { y: -8.5, width: pill, height: 17, rx: 8.5 }),
			svg("text", { x: 8, y: 4, class: "name" }, s.name),
			svg("text", { x: pill - 7, y: 4, class: "time" }, s.step ? time(s.step.after_ms) : isAwaited ? "not yet" : "missed"));
		if (s.step) {
			this.#parts.push((now) => group.classList.toggle("knows", now >= (this.#at.get(s.name) ?? 0)));
		}
		return group;
	}
}
