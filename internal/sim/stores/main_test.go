package stores

import (
	"os"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

func TestMain(m *testing.M) { os.Exit(testseed.Tests{M: m}.Run()) }
