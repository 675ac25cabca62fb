// Many nodes: a dot for each.

/** @typedef {import("./engine.js").Run} Run */

/**
 * @param {HTMLCanvasElement} canvas
 * @param {Run} run
 * @param {number} at
 */
export function dots(canvas, run, at) {
	const { clientWidth: width, clientHeight: height } = canvas;
	const pen = canvas.getContext("2d");
	if (!pen || width === 0) {
		return;
	}
	canvas.width = Math.round(width * devicePixelRatio);
	canvas.height = Math.round(height * devicePixelRatio);
	pen.scale(devicePixelRatio, devicePixelRatio);
	const { learnt, dead } = run;
	const { columns, cell } = grid(learnt.length, width, height);
	const left = (width - columns * cell) / 2, top = (height - Math.ceil(learnt.length / columns) * cell) / 2;
	const style = getComputedStyle(canvas);
	const colour = Object.fromEntries(["unaware", "aware", "fresh", "away"].map((state) => [state, style.getPropertyValue(`--${state}`)]));
	pen.lineWidth = 1.5;
	const side = cell > 4 ? cell * 0.8 : cell * 0.9;
	for (let node = 0; node < learnt.length; node++) {
		const knows = learnt[node] >= 0 && learnt[node] <= at;
		pen.fillStyle = pen.strokeStyle = colour[dead[node] ? "away" : !knows ? "unaware" : learnt[node] === at && at > 0 ? "fresh" : "aware"];
		pen.globalAlpha = dead[node] && cell < 6 ? 0.5 : 1; // where no ring fits
		const x = left + (node % columns) * cell, y = top + Math.floor(node / columns) * cell;
		if (cell < 6) {
			pen.fillRect(x, y, side, side);
		} else {
			pen.beginPath();
			pen.arc(x + cell / 2, y + cell / 2, side / 2 - (dead[node] ? 1 : 0), 0, 2 * Math.PI);
			if (dead[node]) {
				pen.stroke();
			} else {
				pen.fill();
			}
		}
	}
}

/**
 * @param {number} count
 * @param {number} width
 * @param {number} height
 * @returns {{ columns: number, cell: number }} the largest cells that fit
 */
function grid(count, width, height) {
	let columns = Math.max(1, Math.floor(Math.sqrt((count * width) / height)));
	while (Math.ceil(count / columns) * (width / columns) > height) {
		columns++;
	}
	return { columns, cell: width / columns };
}
