package workload

import (
	"flag"
	"strconv"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

// setupFlags defines the flags for the settings of nodes. Their defaults are those of production.
func setupFlags(flags *flag.FlagSet, setup *benchcluster.Setup) {
	usual := benchcluster.Production()
	flags.IntVar(&setup.Seeds, "seeds", usual.Seeds, "`number` of seeds; not for gossipsub")
	flags.IntVar(&setup.Metadata, "metadata", usual.Metadata, "`bytes` of metadata of each node of memberlist or hearsay; above 0, its events get a subscriber, too")
	flags.BoolVar(&setup.Disk, "disk", usual.Disk, "give each node of hearsay a data directory")
	flags.IntVar(&setup.Facts, "facts", usual.Facts, "`number` of shared facts that each node of hearsay gets in the join")
	flags.BoolVar(&setup.WaitReady, "wait-ready", usual.WaitReady, "let the join last until each node of hearsay is ready")
	flags.BoolFunc("bare", "one seed, and no metadata, disk, facts or WaitReady; later flags add to that", func(text string) error {
		bare, err := strconv.ParseBool(text)
		if bare {
			*setup = benchcluster.Setup{Sealed: setup.Sealed, Stagger: setup.Stagger}
		}
		return err
	})
}
