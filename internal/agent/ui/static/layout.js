// Where members stand in the picture of the cluster.

/** @typedef {{ id: string, group: string }} Placed */
/** @typedef {{ name: string, x: number, y: number, r: number }} Circle */
/** @typedef {{ step: number, circles: Circle[], at: Map<string, { x: number, y: number }> }} Layout */

/** How large the step between neighbours may be, in pixels: a few members need no more. */
const stepMax = 46;
/** Room above each circle for its name. */
const label = 24;
/** How many make a ring. */
const ringMax = 12;
/** The angle between two seeds of a sunflower: they fill a circle evenly. */
const golden = Math.PI * (3 - Math.sqrt(5));

/**
 * Places members as seeds in a circle for each group, and the circles in rows, as large as there is
 * room for.
 *
 * @param {Placed[]} members
 * @param {number} width
 * @param {number} height
 * @returns {Layout}
 */
export function arrange(members, width, height) {
	/** @type {Map<string, string[]>} */
	const groups = new Map();
	for (const m of members) {
		const ids = groups.get(m.group);
		if (ids) {
			ids.push(m.id);
		} else {
			groups.set(m.group, [m.id]);
		}
	}
	const names = [...groups.keys()].sort();
	const sizes = names.map((name) => Math.sqrt(/** @type {string[]} */ (groups.get(name)).length) + 1);
	let fits = 0;
	let beyond = stepMax;
	for (let i = 0; i < 20; i++) {
		const step = i === 0 ? stepMax : (fits + beyond) / 2;
		if (rows(sizes, step, width).height <= height) {
			fits = step;
		} else {
			beyond = step;
		}
	}
	const circles = rows(sizes, fits, width, height).circles.map((c, i) => ({ ...c, name: names[i] }));
	const at = new Map();
	circles.forEach((c) => {
		/** @type {string[]} */ (groups.get(c.name)).sort().forEach((id, i, all) => {
			const { r, angle } = seat(i, all.length);
			at.set(id, { x: c.x + fits * r * Math.cos(angle), y: c.y + fits * r * Math.sin(angle) });
		});
	});
	return { step: fits, circles, at };
}

/**
 * Returns where one of several stands in a circle: a few in a ring, more as the seeds of a sunflower.
 *
 * @param {number} i
 * @param {number} all
 * @returns {{ r: number, angle: number }} the distance from the centre in steps, and the direction
 */
function seat(i, all) {
	if (all > ringMax) {
		return { r: Math.sqrt(i + 0.5), angle: i * golden };
	}
	return { r: all === 1 ? 0 : Math.max(1.2, all * 0.29), angle: (2 * Math.PI * i) / all - Math.PI / 2 };
}

/**
 * @param {number[]} sizes radii in steps
 * @param {number} step
 * @param {number} width
 * @param {number} [height] in which the rows are centred
 * @returns {{ height: number, circles: { x: number, y: number, r: number }[] }}
 */
function rows(sizes, step, width, height = 0) {
	/** @type {{ x: number, y: number, r: number }[]} */
	const circles = [];
	let top = 0;
	for (let first = 0; first < sizes.length;) {
		let last = first;
		let used = 0;
		let r = 0;
		for (; last < sizes.length && (last === first || used + 2 * sizes[last] * step <= width); last++) {
			used += 2 * sizes[last] * step;
			r = Math.max(r, sizes[last] * step);
		}
		if (used > width) {
			return { height: Infinity, circles };
		}
		const gap = (width - used) / (last - first + 1);
		let x = 0;
		for (let i = first; i < last; i++) {
			x += gap + sizes[i] * step;
			circles.push({ x, y: top + label + r, r: sizes[i] * step });
			x += sizes[i] * step;
		}
		top += 2 * r + label;
		first = last;
	}
	const shift = Math.max(0, (height - top) / 2);
	for (const c of circles) {
		c.y += shift;
	}
	return { height: top, circles };
}
