package api

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
)

func TestAnEmbeddedNodeTellsItsClusterWhileItsDiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Disks: true})
		published := func() string { return string(c.Node(0).MetaOf(c.Node(1).Self().ID)[fault.Key]) }
		dir := c.Dir(1)
		if err := os.Rename(dir, dir+".away"); err != nil {
			t.Skip("this system does not move a directory with open files:", err)
		}
		if _, err := c.Node(1).Facts("app").Put(t.Context(), "k", "v"); err == nil {
			t.Fatal("a write was saved without a data directory")
		}
		c.Await("the problem is published", func() bool { return strings.HasPrefix(published(), fault.Mark+"disk-failing c ") })
		mustSucceed(t, os.Rename(dir+".away", dir))
		c.Await("the problem has ended", func() bool { return published() == "" })
	})
}
