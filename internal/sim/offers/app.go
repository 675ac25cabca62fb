package offers

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Service is an instance with one check, as its application knows it.
type Service struct {
	ID, Name string
	Port     int           // differs for each registration
	TTL      time.Duration // 0: the agent runs the check, each Interval
	Guard    bool
	Reaped   bool // the agent deregisters it when its check has been critical for ReapAfter

	Status     string // of the check
	Maintained bool
	passed     bool      // the check has passed, and no report has said otherwise since
	heard      time.Time // the last result, or registration
	well       time.Time // the start of the agent, the registration, or when it was last not critical
	mayFail    time.Time // from when the agent may have lost the result; zero: it must have it
}

const (
	// Interval is that of all checks that an agent runs.
	Interval = 10 * time.Second
	// ReapAfter is that of all services that are reaped.
	ReapAfter = time.Minute
)

// App is what the applications of a node were told. The zero value has no services.
type App struct {
	services   map[string]Service
	Maintained bool // the whole node
}

// Clone returns a copy.
func (a *App) Clone() App { return App{maps.Clone(a.services), a.Maintained} }

// Service returns a service by ID.
func (a *App) Service(id string) (Service, bool) {
	s, there := a.services[id]
	return s, there
}

// Usable returns the services that pass or warn.
func (a *App) Usable() []Service {
	return slices.DeleteFunc(a.sorted(), func(s Service) bool { return !Shown{Status: s.status(a.Maintained)}.Usable() })
}

// Register notes a registration. The check of an instance that is there keeps its status.
func (a *App) Register(now time.Time, s Service) {
	if was, there := a.services[s.ID]; there {
		s.Status, s.Maintained, s.passed = was.Status, was.Maintained, was.passed
	}
	if a.services == nil {
		a.services = make(map[string]Service)
	}
	s.heard, s.well = now, now
	a.services[s.ID] = s
}

// Deregister notes that a service is gone.
func (a *App) Deregister(id string) { delete(a.services, id) }

// Result notes a report of a TTL check, or the result of a run.
func (a *App) Result(now time.Time, id, status string) {
	s := a.services[id]
	s.Status, s.heard, s.mayFail = status, now, time.Time{}
	s.passed = status == Passing || s.passed && s.TTL == 0
	a.services[id] = s
}

// Maintain notes the maintenance mode of a service, or of the node for "".
func (a *App) Maintain(id string, on bool) {
	if s, there := a.services[id]; there {
		s.Maintained = on
		a.services[id] = s
	} else {
		a.Maintained = on
	}
}

// Restart notes that the agent has started from a disk with these services.
func (a *App) Restart(now time.Time) {
	for id, s := range a.services {
		switch age := now.Sub(s.heard); {
		case s.TTL == 0 && age >= Interval:
			s.Status = Critical
		case s.TTL == 0, age < 0: // not each result is saved; or the clock was set back
			s.mayFail = now
		default:
			s.mayFail = s.heard.Add(s.TTL - s.TTL/8)
		}
		if s.heard.After(now) {
			s.heard = now
		}
		s.well = now
		a.services[id] = s
	}
}

// expire lets the TTLs expire that have ended.
func (a *App) expire(now time.Time) {
	for id, s := range a.services {
		if s.TTL > 0 && now.Sub(s.heard) >= s.TTL {
			s.Status = Critical
			a.services[id] = s
		}
	}
}

// Compare checks D1: own are the services that the agent says it has, and maintained is its own mode.
func (a *App) Compare(now time.Time, own []Service, maintained bool) error {
	a.expire(now)
	maps.DeleteFunc(a.services, func(id string, s Service) bool {
		return s.Reaped && s.Status == Critical && now.Sub(s.well) >= ReapAfter && !slices.ContainsFunc(own, func(o Service) bool { return o.ID == id })
	})
	if len(own) != len(a.services) || maintained != a.Maintained {
		return fmt.Errorf("it has %d services and maintenance %v, but acknowledged %d and %v", len(own), maintained, len(a.services), a.Maintained)
	}
	for _, got := range own {
		want, there := a.services[got.ID]
		if !there {
			return fmt.Errorf("it has %v, which is not registered", got)
		}
		if got.Status == Critical && !want.mayFail.IsZero() && !now.Before(want.mayFail) {
			want.Status = Critical
		}
		if want.Status != Critical {
			want.well = now
		}
		a.services[got.ID] = want
		if got.Name != want.Name || got.Port != want.Port || got.Status != want.Status || got.Maintained != want.Maintained {
			return fmt.Errorf("it has %v, but should have %v", got, want)
		}
	}
	return nil
}

// String describes a service.
func (s Service) String() string {
	return fmt.Sprintf("%s of %s at port %d, %s", s.ID, s.Name, s.Port, s.status(false))
}

// status returns the status of the instance on a node that may be in maintenance mode.
func (s Service) status(maintained bool) string {
	if s.Maintained || maintained {
		return Maintenance
	}
	return s.Status
}

// sorted returns the services by ID.
func (a *App) sorted() (all []Service) {
	for _, id := range slices.Sorted(maps.Keys(a.services)) {
		all = append(all, a.services[id])
	}
	return all
}
