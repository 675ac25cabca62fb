package main

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type reachCmd struct{ reading }

// marks are how the cells of the matrix show the end of a probe.
var marks = map[string]string{"direct": ".", "repeated": "2", "helper": "h", "stream": "s", "none": "x", "": "?"}

const legend = "how the member of the row reached that of the column: . first ping  2 second ping  h through a helper  s over TCP  x not reached  ? not tried"

// matrixMax is the largest number of members for which the whole matrix is printed. For larger
// clusters, only members that were not reached at once are listed.
const matrixMax = 40

func (c *reachCmd) Run(t *terminal) error {
	return show(t, c.reading, method((*client.Client).Reachability), printReach)
}

func printReach(t *terminal, all api.Reachability) (err error) {
	if len(all.Rows)+len(all.Silent) <= matrixMax {
		err = matrix(t, &all)
	} else {
		err = troubles(t, &all)
	}
	if err == nil && len(all.Silent) > 0 {
		err = t.printf("no answer from %s\n", escape(strings.Join(all.Silent, ", ")))
	}
	return err
}

// matrix prints a row for each member that answered, with a column for everybody,
// the dead included.
func matrix(t *terminal, all *api.Reachability) error {
	names := slices.Clone(all.Silent)
	for _, r := range all.Rows {
		names = append(append(names, r.From), slices.Collect(maps.Keys(r.To))...)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	rows := [][]string{{"", ""}}
	for i, name := range names {
		rows[0] = append(rows[0], strconv.Itoa(i+1))
		row := []string{strconv.Itoa(i + 1), name}
		if r := slices.IndexFunc(all.Rows, func(r api.ReachRow) bool { return r.From == name }); r >= 0 {
			for _, to := range names {
				if to == name {
					row = append(row, "")
				} else {
					row = append(row, marks[all.Rows[r].To[to]])
				}
			}
		}
		rows = append(rows, row)
	}
	if err := table(t.stdout, rows); err != nil {
		return err
	}
	return t.println(legend)
}

// troubles prints the members that were not reached at once.
func troubles(t *terminal, all *api.Reachability) error {
	rows, pairs := [][]string{{"FROM", "TO", "REACHED"}}, 0
	for _, r := range all.Rows {
		for _, to := range slices.Sorted(maps.Keys(r.To)) {
			pairs++
			if path := r.To[to]; path != "direct" {
				rows = append(rows, []string{r.From, to, path})
			}
		}
	}
	if len(rows) > 1 {
		if err := table(t.stdout, rows); err != nil {
			return err
		}
	}
	return t.printf("%d of %d probes were answered at the first ping\n", pairs-len(rows)+1, pairs)
}
