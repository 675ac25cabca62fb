package stores

import (
	"fmt"
	"slices"
	"strings"
)

// writes reports whether an act changes shared facts.
func (a *Act) writes() bool {
	return slices.Contains([]Deed{Put, Delete, Count, Add, Remove, Assign}, a.Do)
}

// describe returns an act in a few words.
func (a *Act) describe() string {
	switch a.Do {
	case Cut:
		return fmt.Sprintf("partition %s from the others for %v", strings.Trim(fmt.Sprint(a.Side), "[]"), a.For)
	case Crash:
		return fmt.Sprintf("n%d crashes for %v", a.Node, a.For)
	case Restore:
		return fmt.Sprintf("n%d crashes for %v, and starts from an old disk in the same epoch", a.Node, a.For)
	case Wipe:
		return fmt.Sprintf("n%d crashes for %v, and its disk is lost", a.Node, a.For)
	case Save:
		return fmt.Sprintf("n%d saves what it knows", a.Node)
	case Skew:
		return fmt.Sprintf("the clock of n%d is %v ahead", a.Node, a.Skew)
	case Put:
		if a.TTL > 0 {
			return fmt.Sprintf("n%d puts %s for %v", a.Node, a.Key, a.TTL)
		}
		if a.Lease {
			return fmt.Sprintf("n%d puts %s for as long as it lives", a.Node, a.Key)
		}
	}
	return strings.TrimSuffix(fmt.Sprintf("n%d %ss %s %s", a.Node, a.Do, a.Key, a.Text), " ")
}
