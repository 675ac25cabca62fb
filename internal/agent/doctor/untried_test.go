package doctor

import (
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/internal/base/hang"
)

func TestASlowCheckOfTheSettingsIsNoMistakeInThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1")
		c.doctors[1].Recheck = hang.Operation{What: "a check of the settings"}.Err
		want(t, c.diagnose(t).Findings, "not-tried: the settings of b were not checked, because reading them took too long")
	})
}
