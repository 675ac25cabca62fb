package epidemic

import (
	"math"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func near(t *testing.T, what string, got, want, within float64) {
	t.Helper()
	if !(math.Abs(got-want) <= within) { // also false for NaN
		t.Errorf("%s = %.7g, want %.7g ± %.2g", what, got, want, within)
	}
}

// The toy, seven nodes and fanout three, worked out exactly: expected share
// informed and chance that all are, after rounds 1, 2, ...
func TestToyHasItsExactValues(t *testing.T) {
	cases := []struct {
		protocol        Protocol
		informed, allBy []float64
	}{
		{Push, []float64{.571429, .973214, .999560, .999993}, []float64{0, .817294, .996922, .999952}},
		{InfectAndDie, []float64{.571429, .946429, .984879, .985892, .985892}, []float64{0, .648875, .899131, .906219, .906219}},
	}
	for _, c := range cases {
		cfg := base(7, 3, c.protocol, 20_000)
		p := Predict(cfg)
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		shares := r.Informed()
		for i := range c.informed {
			round := i + 1
			near(t, c.protocol.String()+" informed", p.InformedAt(round), c.informed[i], 6e-7)
			near(t, c.protocol.String()+" all by", p.AllByAt(round), c.allBy[i], 6e-7)
			// At most 0.5 standard deviation, at four standard errors.
			near(t, c.protocol.String()+" simulated all by", r.AllBy(round), c.allBy[i], 4*.5/math.Sqrt(20_000))
			near(t, c.protocol.String()+" simulated share", held(shares, round), c.informed[i], 4*.2/math.Sqrt(20_000))
		}
	}
}

func TestToyHasItsExactRounds(t *testing.T) {
	for i, want := range []float64{4.969990, 2.981318, 2.185834, 2.008240, 2.000021} {
		near(t, "E[T]", Predict(base(7, i+1, Push, 1)).Rounds, want, 6e-7)
	}
}

// describes fails the test unless 20,000 runs of cfg match its exact chain.
func describes(t *testing.T, cfg Config) {
	t.Helper()
	p, name := Predict(cfg), cfg.Protocol.String()
	if !p.Exact || p.Order != cfg.Order {
		t.Fatalf("%s in order %v: exact %v, of order %v", name, cfg.Order, p.Exact, p.Order)
	}
	r, err := Run(t.Context(), cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	if r.Rounds.Count() > 0 {
		near(t, name+" rounds", r.Rounds.Mean(), p.Rounds, 4*r.Rounds.Error())
	}
	near(t, name+" all", r.ReachedAll(), p.All(), 4*.5/math.Sqrt(20_000))
	near(t, name+" copies", r.CopiesPerNode(), p.Copies, 0.01*p.Copies)
	for round, share := range r.Informed() {
		near(t, name+" share", share, p.InformedAt(round), 4*.4/math.Sqrt(20_000))
	}
}

// With faults, the chain is compared with an independent simulation.
func TestExactChainDescribesFaults(t *testing.T) {
	testsize.Medium(t)
	for _, protocol := range []Protocol{Push, Pull, PushPull, InfectAndDie} {
		cfg := base(20, 2, protocol, 20_000)
		cfg.Loss, cfg.Dead = .2, .15
		describes(t, cfg)
	}
}

// The same in turn order, wherever the update starts: a node that acts late in the round
// passes on less.
func TestExactChainDescribesTurns(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, protocol := range []Protocol{Push, Pull, PushPull, InfectAndDie} {
		for _, start := range []int{0, 6} {
			cfg := base(7, 2, protocol, 20_000)
			cfg.Order, cfg.Start, cfg.Loss, cfg.Dead = Turn, start, .2, .025*float64(start)
			describes(t, cfg)
		}
	}
	cfg := base(8, 2, Push, 1)
	if cfg.Order = Turn; Predict(cfg).Order != Sync {
		t.Error("the prediction for eight nodes in turn order does not fall back to Sync")
	}
}

func TestForwardOnceResidue(t *testing.T) {
	want := map[float64]float64{
		1.5: .417, 2: .203, 3: .0595, 4: .0198, 5: .00698, 6: .00252,
		8: 3.4e-4, 10: 4.5e-5, 11: 1.7e-5, 14: 8.3e-7,
	}
	for lambda, s := range want {
		near(t, "residue", missed(lambda), s, 0.02*s)
	}
	near(t, "residue at the threshold", missed(1), 1, 0)
}

// P(all) = exp(-n e^-lambda) at a thousand nodes.
func TestForwardOnceReachesAll(t *testing.T) {
	testsize.Medium(t)
	for fanout, want := range map[int]float64{8: .715, 11: .983, 14: .999} {
		cfg := base(1_000, fanout, InfectAndDie, 400)
		near(t, "limit", math.Exp(-1_000*math.Exp(-float64(fanout))), want, 6e-4)
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		// The limit is for random fanouts; with a fixed one slightly more runs
		// reach all, which the mean field has.
		p := Predict(cfg)
		near(t, "mean field against limit", p.All(), want, .03)
		near(t, "simulated against mean field", r.ReachedAll(), p.All(), z99*math.Sqrt(p.All()*(1-p.All())/400)+.003)
	}
}

// Demers et al. in lockstep and one by one: residue and copies per node at a
// thousand nodes. One by one is the ODE; lockstep does better per round.
func TestRumorMongeringLeavesItsResidue(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	byTurn := []struct{ ode, s, m float64 }{
		{.203, .202, 1.60}, {.0595, .059, 2.82}, {.0198, .0195, 3.92}, {.0070, .0066, 4.97}, {.0025, .0022, 5.99},
	}
	for i, want := range byTurn {
		cfg := base(1_000, 1, FeedbackCounter, 150)
		cfg.Order, cfg.Stop = Turn, i+1
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		near(t, "ODE", Predict(cfg).Residue, want.ode, 6e-5+.002*want.ode)
		near(t, "residue by turn", r.Residue(), want.s, .06*want.s+.0006)
		near(t, "copies by turn", r.CopiesPerNode(), want.m, .02)
	}
	lockstep := []struct{ s, m, last float64 }{{.96, .04, 38}, {.20, 1.6, 33}, {.060, 2.8, 32}, {.021, 3.9, 32}, {.008, 4.9, 32}}
	for i, want := range lockstep {
		cfg := base(1_000, 1, BlindCoin, 300)
		cfg.Stop = i + 1
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		near(t, "residue blind coin", r.Residue(), want.s, .05*want.s+.001)
		near(t, "copies blind coin", r.CopiesPerNode(), want.m, .1)
		near(t, "last receipt blind coin", r.Last.Mean(), want.last, 2)
	}
}

// Every variant of rumor mongering by push obeys s = e^-m.
func TestResidueFollowsFromCopies(t *testing.T) {
	testsize.Medium(t)
	for _, order := range []Order{Sync, Turn} {
		for p := FeedbackCounter; p <= BlindCoin; p++ {
			cfg := base(1_000, 1, p, 150)
			cfg.Stop, cfg.Order = 3, order
			r, err := Run(t.Context(), cfg, nil)
			if err != nil {
				t.Fatal(err)
			}
			s := math.Exp(-r.CopiesPerNode())
			near(t, p.String()+" "+order.String(), r.Residue(), s, .06*s)
		}
	}
}

func TestMeanFieldDescribesEveryStoppingProtocol(t *testing.T) {
	testsize.Medium(t)
	for _, p := range []Protocol{InfectAndDie, FeedbackCounter, FeedbackCoin, BlindCounter, BlindCoin} {
		for _, outage := range []Outage{Forever, PerRound} {
			cfg := base(5_000, 3, p, 20)
			cfg.Loss, cfg.Dead, cfg.Outage, cfg.Stop = .1, .1, outage, 3
			r, err := Run(t.Context(), cfg, nil)
			if err != nil {
				t.Fatal(err)
			}
			want := Predict(cfg)
			name := p.String() + " " + outage.String()
			residue := 1 - want.Informed[len(want.Informed)-1]
			near(t, name+" residue", r.Residue(), residue, .05*residue+.002)
			near(t, name+" copies", r.CopiesPerNode(), want.Copies, .02*want.Copies)
		}
	}
}

func TestMeanFieldDescribesOutagesPerRound(t *testing.T) {
	testsize.Medium(t)
	for _, p := range []Protocol{Push, Pull, PushPull, Digest} {
		cfg := base(2_000, 2, p, 100)
		cfg.Dead, cfg.Outage = .2, PerRound
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		if r.ReachedAll() != 1 {
			t.Errorf("%v: reached all in %.3f of the trials, want all", p, r.ReachedAll())
		}
		near(t, p.String(), r.Rounds.Mean(), Predict(cfg).Rounds, .7)
	}
}

// One message carries all updates, so a node that is missed misses several at once. All are
// known later than one would be, but not as late as if each were lost independently, which
// the mean field assumes. This holds for push; pull also depends on the luck of the first
// rounds, which the mean field does not have.
func TestSeveralUpdatesLieBetweenOneAndIndependentOnes(t *testing.T) {
	testsize.Medium(t)
	for _, fanout := range []int{1, 2, 3} {
		cfg := base(1_000, fanout, Push, 60)
		cfg.Updates = 20
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		one := cfg
		one.Updates = 1
		least, most := Predict(one).Rounds, Predict(cfg).Rounds
		if mean, open := r.Rounds.Mean(), z99*r.Rounds.Error(); mean+open < least || mean-open > most {
			t.Errorf("fanout %d: %.2f rounds, want %.2f to %.2f", fanout, mean, least, most)
		}
	}
}

// A push past n/ln n in whole rounds costs a little more payload and saves a
// round or so against one that stops in the middle of a round.
func TestDigestSendsHardlyMoreThanOnePayloadPerNode(t *testing.T) {
	for _, n := range []int{1_000, 10_000} {
		cfg := base(n, 3, Digest, 40)
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		near(t, "payloads", r.CopiesPerNode(), 1.045, .03)
		near(t, "payloads by mean field", r.CopiesPerNode(), Predict(cfg).Copies, .02)
		near(t, "rounds", r.Rounds.Mean(), Predict(cfg).Rounds, .4)
	}
}

func TestMedianCounterReachesAllAndStops(t *testing.T) {
	for _, limit := range []int{0, 3, 4} {
		cfg := base(1_000, 1, MedianCounter, 60)
		cfg.Stop = limit
		r, err := Run(t.Context(), cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		if r.ReachedAll() != 1 {
			t.Errorf("cap %d: reached all in %.3f of the trials", limit, r.ReachedAll())
		}
		if most := r.Quiet.Quantile(1); most > medianAge(cfg)+2 {
			t.Errorf("cap %d: still spreading in round %d", limit, most)
		}
		near(t, "rounds", r.Rounds.Mean(), 9.15, .25)
	}
}

func TestPushStaysWithinItsBounds(t *testing.T) {
	for _, n := range []int{100, 1_000, 10_000} {
		p := Predict(base(n, 1, Push, 1))
		if p.Rounds < p.Least || p.Rounds > p.Most {
			t.Errorf("n = %d: %.2f rounds outside %.2f to %.2f", n, p.Rounds, p.Least, p.Most)
		}
	}
	if p := Predict(base(100, 2, Push, 1)); !math.IsNaN(p.Least) {
		t.Error("got a lower bound for fanout 2, want NaN: the bounds are for fanout 1 only")
	}
}

func TestLeadingOrderIsLowByLittle(t *testing.T) {
	for _, c := range faultlessCells() {
		if c.cfg.Nodes < 100 {
			continue
		}
		if off := c.mean - leading(c.cfg); off < -.6 || off > 1.5 {
			t.Errorf("%v: leading order %.2f, mean %.2f", c, leading(c.cfg), c.mean)
		}
	}
}

func TestRoundLimitConditionsTheTheory(t *testing.T) {
	cfg := base(7, 3, Push, 20_000)
	cfg.Rounds = 2
	p := Predict(cfg)
	near(t, "all", p.All(), .817294, 6e-7)
	near(t, "rounds", p.Rounds, 2, 1e-9)
	near(t, "residue", p.Residue, 1-.973214, 6e-7)
	r, err := Run(t.Context(), cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	near(t, "simulated copies", r.CopiesPerNode(), p.Copies, 1e-9)
	if got := r.Quiet.Quantile(1); got != 2 {
		t.Errorf("played %d rounds, want 2", got)
	}
}
