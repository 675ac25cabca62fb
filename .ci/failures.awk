# Prints what the failed tests said, from the output of go test with or without -v. If it finds no
# failure, it prints the end of the output.
BEGIN { linesMax = 25; firstMax = 3; testsMax = 12; endMax = 40 }

# add keeps a line of the present test: the last ones, since a failure usually ends what a test says,
# and the first ones, since logs may follow it.
function add(line) {
	if (count[test] < firstMax) first[test, count[test] + 0] = substr(line, 1, 400)
	said[test, count[test]++ % linesMax] = substr(line, 1, 400)
}

function fail(name, title) {
	test = name
	if (!(name in titles)) order[failures++] = name
	titles[name] = title
}

{ end[NR % endMax] = $0 }

# A panic or a race is told from its beginning.
more > 0 && !/^(FAIL|ok |=== | *--- )/ { more--; add($0); next }
{ more = 0 }

/^=== (RUN|CONT|NAME) / { test = run SUBSEP $3; next }
/^=== PAUSE /           { next }
/^ *--- FAIL: /         { fail(run SUBSEP $3, $0); next }
/^ *--- (PASS|SKIP): /  { test = ""; next }
/^(panic: |fatal error: |WARNING: DATA RACE|goleak: )/ { fail(NR, $0); more = linesMax - 1; next }
/^[^ \t]+\.go:[0-9]+:[0-9]+: / { fail(NR, $0); test = ""; next } # the compiler, vet or the linter
/^FAIL\t/               { fail(NR, $0); test = ""; run++; next }
/^ok /                  { test = ""; run++; next }
/^[ \t]/ && test != ""  { add($0) }

END {
	for (i = 0; i < failures && i < testsMax; i++) {
		name = order[i]
		print titles[name]
		for (n = 0; n < firstMax && n < count[name] - linesMax; n++) print first[name, n]
		for (n = count[name] > linesMax ? count[name] - linesMax : 0; n < count[name]; n++) print said[name, n % linesMax]
	}
	if (failures > testsMax) print "and " failures - testsMax " more, above"
	if (failures == 0) for (n = NR > endMax ? NR - endMax + 1 : 1; n <= NR; n++) print end[n % endMax]
}
