// The random numbers of package epidemic, bit by bit: a PCG whose seed is the SHA-256 of the random
// seed and the number of the run. Numbers of 64 bits are two halves of 32, since BigInt is ten times slower.

/**
 * @param {number} a
 * @param {number} b both of 32 bits
 * @returns {number} the upper half of their product
 */
function upper(a, b) {
	const a0 = a & 0xffff, a1 = a >>> 16, b0 = b & 0xffff, b1 = b >>> 16;
	const middle = a1 * b0 + ((a0 * b0) >>> 16);
	return a1 * b1 + Math.floor(middle / 65536) + Math.floor(((middle & 0xffff) + a0 * b1) / 65536);
}

/**
 * A probability, as the bound that a number of 64 bits must stay below.
 *
 * @typedef {{ hi: number, lo: number } | null} Chance null never happens, and costs no number
 */

/**
 * @param {number} p from 0 up to, not including, 1
 * @returns {Chance}
 */
export function chance(p) {
	const hi = Math.floor(p * 2 ** 32);
	return p === 0 ? null : { hi, lo: Math.floor((p * 2 ** 32 - hi) * 2 ** 32) };
}

/** The randomness of one run. */
export class Stream {
	/** The state, 128 bits, the lowest first; then the number drawn last, its upper half first. */
	#words = new Uint32Array(6);

	/**
	 * @param {number} seed
	 * @param {number} run
	 */
	constructor(seed, run) {
		const message = new Uint8Array(64);
		const domain = "hearsay epidemic trial";
		const length = domain.length + 16;
		message.set([...domain].map((c) => c.charCodeAt(0)));
		const view = new DataView(message.buffer);
		view.setBigUint64(domain.length, BigInt(seed), true);
		view.setBigUint64(domain.length + 8, BigInt(run), true);
		message[length] = 0x80;
		view.setUint32(60, length * 8);
		const sum = new DataView(sha256(view).buffer);
		this.#words.set([8, 12, 0, 4].map((at) => sum.getUint32(at, true)));
	}

	/** Draws 64 bits: PCG with the output function DXSM, as math/rand/v2 of Go has it. */
	#next() {
		// The multiplier is 2360ed051fc65da44385df649fccf645, the increment 5851f42d4c957f2d14057b7ef767814f.
		const words = this.#words;
		const a = words[0], b = words[1], c = words[2], d = words[3];
		const m0 = 0x9fccf645, m1 = 0x4385df64, m2 = 0x1fc65da4, m3 = 0x2360ed05;
		let sum = (Math.imul(a, m0) >>> 0) + 0xf767814f;
		words[0] = sum;
		sum = Math.floor(sum / 2 ** 32) + upper(a, m0) + (Math.imul(a, m1) >>> 0) + (Math.imul(b, m0) >>> 0) + 0x14057b7e;
		words[1] = sum;
		sum = Math.floor(sum / 2 ** 32) + upper(a, m1) + upper(b, m0) +
			(Math.imul(a, m2) >>> 0) + (Math.imul(b, m1) >>> 0) + (Math.imul(c, m0) >>> 0) + 0x4c957f2d;
		words[2] = sum;
		sum = Math.floor(sum / 2 ** 32) + upper(a, m2) + upper(b, m1) + upper(c, m0) +
			Math.imul(a, m3) + Math.imul(b, m2) + Math.imul(c, m1) + Math.imul(d, m0) + 0x5851f42d;
		words[3] = sum;

		this.#multiply(words[3], words[2] ^ words[3], 0xda942042, 0xe4dd58b5);
		this.#multiply(words[4], words[5] ^ (words[4] >>> 16), words[1], words[0] | 1);
	}

	/**
	 * Sets the number drawn last to the lower 64 bits of a product.
	 *
	 * @param {number} aHigh
	 * @param {number} aLow
	 * @param {number} bHigh
	 * @param {number} bLow
	 */
	#multiply(aHigh, aLow, bHigh, bLow) {
		this.#words[4] = upper(aLow, bLow) + Math.imul(aHigh, bLow) + Math.imul(aLow, bHigh);
		this.#words[5] = Math.imul(aLow, bLow);
	}

	/**
	 * @param {number} n 1 to 2^20
	 * @returns {number} a whole number from 0 up to, not including, n
	 */
	below(n) {
		for (;;) {
			this.#next();
			const low = this.#words[5] * n;
			const high = this.#words[4] * n + Math.floor(low / 2 ** 32);
			// Without the lowest 2^64 mod n products, each result is as likely as any other.
			if (high >>> 0 !== 0 || low >>> 0 >= n || low >>> 0 >= (2 ** 32 % n) ** 2 % n) {
				return Math.floor(high / 2 ** 32);
			}
		}
	}

	/**
	 * @param {Chance} p
	 * @returns {boolean} whether it happens
	 */
	hits(p) {
		if (p === null) {
			return false;
		}
		this.#next();
		const hi = this.#words[4];
		return hi < p.hi || (hi === p.hi && this.#words[5] < p.lo);
	}
}

/**
 * SHA-256 of a message that fills one block with its padding. Browsers have one of their own,
 * but only for pages that came over TLS or from this machine.
 *
 * @param {DataView} block
 * @returns {Uint8Array}
 */
function sha256(block) {
	/** @type {number[]} */
	const primes = [];
	for (let n = 2; primes.length < 64; n++) {
		if (primes.every((p) => n % p !== 0)) {
			primes.push(n);
		}
	}
	/** @param {number} x @returns {number} the first 32 bits behind the point */
	const fraction = (x) => Math.floor((x - Math.floor(x)) * 2 ** 32) | 0;
	/** @param {number} x @param {number} n */
	const turn = (x, n) => (x >>> n) | (x << (32 - n));
	const start = primes.slice(0, 8).map((p) => fraction(Math.sqrt(p)));
	const words = Array.from({ length: 16 }, (_, i) => block.getInt32(4 * i));
	let [a, b, c, d, e, f, g, h] = start;
	for (let i = 0; i < 64; i++) {
		if (i > 15) {
			const x = words[i - 15], y = words[i - 2];
			words[i] = (words[i - 16] + words[i - 7] + (turn(x, 7) ^ turn(x, 18) ^ (x >>> 3)) + (turn(y, 17) ^ turn(y, 19) ^ (y >>> 10))) | 0;
		}
		const one = (h + (turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)) + ((e & f) ^ (~e & g)) + fraction(Math.cbrt(primes[i])) + words[i]) | 0;
		const two = ((turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
		[a, b, c, d, e, f, g, h] = [(one + two) | 0, a, b, c, (d + one) | 0, e, f, g];
	}
	const sum = new DataView(new ArrayBuffer(32));
	[a, b, c, d, e, f, g, h].forEach((word, i) => sum.setInt32(4 * i, word + start[i]));
	return new Uint8Array(sum.buffer);
}
