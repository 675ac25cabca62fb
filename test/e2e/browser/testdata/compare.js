// Plays the runs that package epidemic has played, and returns what is different.
async (folder, runs) => {
	const { play } = await import(folder + "engine.js");
	const { expectedRounds, predict } = await import(folder + "theory.js");
	const wrong = [];
	for (const { settings, know, copies, asked, sent, theory } of runs) {
		const same = (what, got, want) => {
			if (JSON.stringify(got) !== JSON.stringify(want)) {
				wrong.push(`${JSON.stringify(settings)}: ${what} is ${JSON.stringify(got)}, want ${JSON.stringify(want)}`);
			}
		};
		const near = (what, got, want) => {
			if (want === null ? !Number.isNaN(got) : !(Math.abs(got - want) < 2e-6)) {
				wrong.push(`${JSON.stringify(settings)}: ${what} is ${got}, theory of package epidemic ${want}`);
			}
		};
		const { rounds } = play(settings);
		const sum = (number) => rounds.reduce((total, round) => total + number(round), 0);
		same("know", rounds.map((round) => round.know), know);
		same("copies", sum(({ count }) => count.news + count.late + count.known + count.lost + count.dead), copies);
		same("asked", sum((round) => round.asked), asked);
		if (sent) {
			const mark = { news: "+", late: "+", known: "", lost: "!", dead: "!" };
			same("sent", rounds.map(({ contacts }) => contacts.filter((c) => c.outcome !== "nothing").map((c) => `${c.from}>${c.to}${mark[c.outcome]}`).join(" ")), sent);
		}
		const expected = predict(settings);
		same("exact", expected.exact, theory.exact);
		const length = Math.max(expected.informed.length, theory.informed.length);
		for (let round = 0; round < length; round++) {
			near(`informed after round ${round}`, expected.informed[Math.min(round, expected.informed.length - 1)], theory.informed[Math.min(round, theory.informed.length - 1)]);
		}
		near("rounds", expectedRounds(expected), theory.rounds);
		near("copies", expected.copies, theory.copies);
	}
	return wrong;
}
