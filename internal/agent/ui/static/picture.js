// The cluster as a living picture on a canvas. The list beside it says the same in words.

import { moods } from "./cluster.js";
import { arrange } from "./layout.js";

/** @typedef {import("./cluster.js").Member} Member */
/** @typedef {import("./cluster.js").Mood} Mood */
/** @typedef {{ member: Member, mood: Mood, x: number, y: number, toX: number, toY: number }} Dot */

/** The group of members that went missing together. */
const cut = "\uffff";
const waveMillis = 1400;
const wavesMax = 6;
/** From which step between neighbours on there is room for names, in pixels. */
const namesFrom = 21;

export class Picture {
	/** @type {Map<string, Dot>} */
	#dots = new Map();
	/** @type {import("./layout.js").Layout} */
	#layout = { step: 0, circles: [], at: new Map() };
	/** @type {{ x: number, y: number, began: number }[]} */
	#waves = [];
	/** @type {[string, string][]} */
	#links = [];
	/** @type {Record<string, string>} */
	#colours = {};
	#width = 0;
	#height = 0;
	#frame = 0;
	#moved = 0;
	/** What does not change from frame to frame, and whether it has to be drawn again. */
	#base = document.createElement("canvas");
	#stale = true;
	#still = matchMedia("(prefers-reduced-motion: reduce)").matches;

	/**
	 * @param {HTMLCanvasElement} canvas
	 * @param {AbortSignal} signal
	 */
	constructor(canvas, signal) {
		this.canvas = canvas;
		this.context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
		const resize = new ResizeObserver(() => this.#fit());
		resize.observe(canvas);
		matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.#paint(), { signal });
		signal.addEventListener("abort", () => {
			resize.disconnect();
			cancelAnimationFrame(this.#frame);
			this.#frame = -1;
		});
		this.#paint();
	}

	/**
	 * @param {Member[]} members
	 * @param {boolean} isCut whether the network may be partitioned
	 * @param {(m: Member) => Mood} mood
	 */
	show(members, isCut, mood) {
		const there = new Set();
		for (const m of members) {
			there.add(m.id);
			const dot = this.#dots.get(m.id);
			if (dot) {
				dot.member = m;
				dot.mood = mood(m);
			} else {
				this.#dots.set(m.id, { member: m, mood: mood(m), x: NaN, y: NaN, toX: 0, toY: 0 });
			}
		}
		for (const id of this.#dots.keys()) {
			if (!there.has(id)) {
				this.#dots.delete(id);
			}
		}
		this.isCut = isCut;
		this.#arrange();
	}

	/** Shows the links that fail, by the IDs of their members.
	 * @param {[string, string][]} links */
	link(links) {
		this.#links = links;
		this.#stale = true;
		this.#draw();
	}

	/** Shows that a member told all others something.
	 * @param {string} id */
	wave(id) {
		const dot = this.#dots.get(id);
		if (dot && !this.#still && this.#waves.length < wavesMax) {
			this.#waves.push({ x: dot.toX, y: dot.toY, began: performance.now() });
			this.#draw();
		}
	}

	/**
	 * @param {number} x
	 * @param {number} y
	 * @returns {Dot | undefined} the nearest one at a place
	 */
	at(x, y) {
		let found;
		let nearest = Math.max(this.#radius * 1.8, 10) ** 2;
		for (const dot of this.#dots.values()) {
			const distance = (dot.x - x) ** 2 + (dot.y - y) ** 2;
			if (distance < nearest) {
				found = dot;
				nearest = distance;
			}
		}
		return found;
	}

	get #radius() {
		return Math.max(1.2, Math.min(13, this.#layout.step * (this.#layout.step > namesFrom ? 0.36 : 0.5)));
	}

	#paint() {
		const style = getComputedStyle(this.canvas);
		for (const name of [...moods, "ink", "soft", "line", "panel", "page", "wave"]) {
			this.#colours[name] = style.getPropertyValue(`--${name}`);
		}
		this.#stale = true;
		this.#draw();
	}

	#fit() {
		const { width, height } = this.canvas.getBoundingClientRect();
		const scale = devicePixelRatio;
		this.#width = width;
		this.#height = height;
		this.canvas.width = Math.round(width * scale);
		this.canvas.height = Math.round(height * scale);
		this.context.setTransform(scale, 0, 0, scale, 0, 0);
		for (const dot of this.#dots.values()) {
			dot.x = NaN; // they take their new places at once, as the circles do
		}
		this.#arrange();
		this.#render(performance.now()); // a resized canvas is empty
	}

	#arrange() {
		const placed = [...this.#dots.values()].map(({ member: m }) => ({
			id: m.id, group: this.isCut && (m.unreachable || m.held) ? cut : m.zone ?? "",
		}));
		this.#layout = arrange(placed, this.#width, this.#height);
		for (const [id, { x, y }] of this.#layout.at) {
			const dot = /** @type {Dot} */ (this.#dots.get(id));
			dot.toX = x;
			dot.toY = y;
			if (this.#still || Number.isNaN(dot.x)) {
				dot.x = x;
				dot.y = y;
			}
		}
		this.#stale = true;
		this.#draw();
	}

	/** Asks for a frame, and for others while something moves. */
	#draw() {
		if (this.#frame === 0) {
			this.#frame = requestAnimationFrame((now) => {
				this.#frame = 0;
				if (this.#move(now)) {
					this.#draw();
				}
				this.#render(now);
			});
		}
	}

	/**
	 * @param {number} now
	 * @returns {boolean} whether more is to come
	 */
	#move(now) {
		this.#waves = this.#waves.filter((w) => now - w.began < waveMillis);
		const part = 1 - Math.exp(-Math.min(now - this.#moved, 50) / 90); // of the way that is left
		this.#moved = now;
		let moving = false;
		for (const dot of this.#dots.values()) {
			const dx = dot.toX - dot.x;
			const dy = dot.toY - dot.y;
			if (Math.abs(dx) + Math.abs(dy) >= 0.5) {
				dot.x += dx * part;
				dot.y += dy * part;
				moving = true;
			}
		}
		this.#stale ||= moving;
		return moving || this.#waves.length > 0;
	}

	/** @param {number} now */
	#render(now) {
		if (this.#stale) {
			this.#stale = false;
			this.#drawBase();
		}
		const c = this.context;
		c.clearRect(0, 0, this.#width, this.#height);
		if (this.#base.width > 0 && this.#base.height > 0) {
			c.drawImage(this.#base, 0, 0, this.#width, this.#height);
		}
		this.#drawWaves(c, now);
	}

	/** Draws all that stays where it is between two waves. */
	#drawBase() {
		const c = /** @type {CanvasRenderingContext2D} */ (this.#base.getContext("2d"));
		this.#base.width = this.canvas.width;
		this.#base.height = this.canvas.height;
		c.scale(devicePixelRatio, devicePixelRatio);
		this.#drawCircles(c);
		this.#drawLinks(c);
		const r = this.#radius;
		for (const mood of moods) {
			const spot = this.#spot(mood, r);
			const size = spot.width / devicePixelRatio;
			for (const dot of this.#dots.values()) {
				if (dot.mood === mood) {
					c.drawImage(spot, dot.x - size / 2, dot.y - size / 2, size, size);
				}
			}
		}
		this.#drawSigns(c, r);
		if (this.#layout.step > namesFrom) {
			this.#drawNames(c, r);
		}
	}

	/**
	 * Returns a dot as a picture: thousands of these are drawn much faster than as many arcs.
	 *
	 * @param {string} colour
	 * @param {number} r
	 */
	#spot(colour, r) {
		const spot = document.createElement("canvas");
		spot.width = spot.height = Math.ceil(2 * (r + 2) * devicePixelRatio);
		const c = /** @type {CanvasRenderingContext2D} */ (spot.getContext("2d"));
		c.scale(devicePixelRatio, devicePixelRatio);
		c.fillStyle = c.strokeStyle = this.#colours[colour];
		c.lineWidth = Math.max(1, r / 4);
		const middle = spot.width / devicePixelRatio / 2;
		c.beginPath();
		c.arc(middle, middle, r, 0, 2 * Math.PI);
		if (colour === "dead") {
			c.stroke();
		} else {
			c.fill();
		}
		return spot;
	}

	/** @param {CanvasRenderingContext2D} c */
	#drawCircles(c) {
		const { circles } = this.#layout;
		if (circles.length < 2 && !circles[0]?.name) {
			return;
		}
		c.textAlign = "center";
		c.font = "600 13px system-ui, sans-serif";
		for (const { name, x, y, r } of circles) {
			c.beginPath();
			c.arc(x, y, Math.max(0, r - 3), 0, 2 * Math.PI);
			c.setLineDash(name === cut ? [6, 5] : []);
			c.strokeStyle = this.#colours[name === cut ? "dead" : "line"];
			c.lineWidth = 1.5;
			c.stroke();
			c.fillStyle = this.#colours[name === cut ? "dead" : "soft"];
			const title = name === cut ? "unreachable" : name || (this.isCut ? "this side" : "no zone");
			c.fillText(short(c, title, Math.max(2 * r, 90)), x, y - r - 8);
		}
		c.setLineDash([]);
	}

	/** Draws the links that fail.
	 * @param {CanvasRenderingContext2D} c */
	#drawLinks(c) {
		c.setLineDash([2, 4]);
		c.lineWidth = 1.2;
		c.strokeStyle = this.#colours.suspect;
		c.globalAlpha = Math.max(0.15, Math.min(1, 40 / this.#links.length)); // many say no more than some
		for (const [from, to] of this.#links) {
			const a = this.#dots.get(from);
			const b = this.#dots.get(to);
			if (a && b && a.mood !== "dead" && b.mood !== "dead") {
				c.beginPath();
				c.moveTo(a.x, a.y);
				c.lineTo(b.x, b.y);
				c.stroke();
			}
		}
		c.globalAlpha = 1;
		c.setLineDash([]);
	}

	/** Draws a ring around this agent, and a halo around members in trouble: colour alone is not for everybody.
	 * @param {CanvasRenderingContext2D} c
	 * @param {number} r */
	#drawSigns(c, r) {
		for (const { member, mood, x, y } of this.#dots.values()) {
			if (member.self || mood !== "alive" && mood !== "unknown" && mood !== "dead") {
				c.beginPath();
				c.arc(x, y, r + Math.max(2, r * 0.4), 0, 2 * Math.PI);
				c.setLineDash(member.self || mood === "critical" ? [] : [3, 3]);
				c.strokeStyle = member.self ? this.#colours.ink : this.#colours[mood];
				c.lineWidth = 1.5;
				c.stroke();
			}
		}
		c.setLineDash([]);
	}

	/** Lights up the members that a wave passes.
	 * @param {CanvasRenderingContext2D} c
	 * @param {number} now */
	#drawWaves(c, now) {
		if (this.#waves.length === 0) {
			return;
		}
		const far = Math.hypot(this.#width, this.#height);
		const spot = this.#spot("wave", this.#radius * 1.35);
		const size = spot.width / devicePixelRatio;
		c.strokeStyle = this.#colours.wave;
		c.lineWidth = 2;
		for (const w of this.#waves) {
			const part = Math.max(0, now - w.began) / waveMillis; // a frame may have begun before
			const front = part * far;
			c.globalAlpha = (1 - part) * 0.3;
			c.beginPath();
			c.arc(w.x, w.y, front, 0, 2 * Math.PI);
			c.stroke();
			c.globalAlpha = Math.max(0, 1 - part);
			for (const { x, y, mood } of this.#dots.values()) {
				const behind = front - Math.hypot(x - w.x, y - w.y);
				if (behind > 0 && behind < 50 && mood !== "dead") {
					c.drawImage(spot, x - size / 2, y - size / 2, size, size);
				}
			}
		}
		c.globalAlpha = 1;
	}

	/**
	 * @param {CanvasRenderingContext2D} c
	 * @param {number} r
	 */
	#drawNames(c, r) {
		c.fillStyle = this.#colours.soft;
		c.font = "11.5px system-ui, sans-serif";
		c.textAlign = "center";
		for (const { member, x, y } of this.#dots.values()) {
			c.fillText(short(c, member.name, this.#layout.step * 1.7), x, y + 1.4 * r + 11);
		}
	}
}

/**
 * @param {CanvasRenderingContext2D} c
 * @param {string} text
 * @param {number} width
 * @returns {string} as much of a text as fits
 */
function short(c, text, width) {
	let end = text.length;
	while (end > 1 && c.measureText(text.slice(0, end) + (end < text.length ? "…" : "")).width > width) {
		end--;
	}
	return end < text.length ? `${text.slice(0, end)}…` : text;
}
