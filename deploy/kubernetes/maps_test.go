package kubernetes

import (
	"strings"
	"testing"
)

func TestMapsBecomeASettingAndLengthenTheStop(t *testing.T) {
	text, err := helm(t, "template", "hearsay", "hearsay",
		`--set-json=maps=["carts",{"name":"pages","cache":true,"copies":1,"ttl":"5m","maxBytes":268435456,"nearTTL":"1s"}]`)
	must(t, err)
	for _, want := range []string{`HEARSAY_MAPS, value: "carts,pages:cache:copies=1:max-bytes=268435456:near-ttl=1s:ttl=5m"`, "terminationGracePeriodSeconds: 55"} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing:\n%s", want, text)
		}
	}
}

func TestAVolumeThatIsTooSmallForTheMapsIsRefused(t *testing.T) {
	for values, refusal := range map[string]string{
		`maps=["a"]`:                                       "need 4112Mi",
		`maps=["a"],storage="4112Mi"`:                      "",
		`maps=["a","b"],storage="7G"`:                      "need 7200Mi",
		`settings.maps=["a:max-bytes=2GiB"],storage="7Gi"`: "need 7184Mi",
		`maps=[{"name":"a","maxBytes":"250Mi"}]`:           "",
		`maps=[{"name":"a","maxBytes":"0.25Gi"}]`:          "need 1046Mi",
		`maps=[{"name":"a","cache":true}]`:                 "",
		`maps=[{"name":"a","maxBytes":"much"}]`:            "not a size",
		`maps=[{"name":"a","max-bytes":"1Mi"}]`:            "max-bytes is not one of",
	} {
		_, err := helm(t, "template", "hearsay", "hearsay", "--set=kind=StatefulSet", "--set-json="+values)
		if refusal == "" {
			must(t, err)
		} else if err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: got %v, want %q", values, err, refusal)
		}
	}
}

func TestMapsHoldBackARolloutButLeaveNoClientWithoutAnAgent(t *testing.T) {
	for values, want := range map[string]struct {
		probe     string
		published int // Services that list agents which are not ready
	}{
		`kind="DaemonSet"`:                             {"path: /readyz,", 1},
		`kind="DaemonSet",maps=["a"]`:                  {`path: "/readyz?unless-last",`, 2},
		`kind="StatefulSet",settings.maps=["a:cache"]`: {`path: "/readyz?unless-last",`, 1},
	} {
		text, err := helm(t, "template", "hearsay", "hearsay", "--set-json="+values)
		must(t, err)
		if !strings.Contains(text, want.probe) || strings.Count(text, "publishNotReadyAddresses: true") != want.published {
			t.Errorf("%s: want %+v in:\n%s", values, want, text)
		}
	}
}

func TestMapsThatExceedTheMemoryLimitAreRefused(t *testing.T) {
	const maps = `--set-json=maps=["a",{"name":"b","maxBytes":"200Mi"},{"name":"c","cache":true,"maxBytes":"100Mi"}]`
	_, err := helm(t, "template", "hearsay", "hearsay", maps, "--set=resources.limits.memory=300Mi")
	must(t, err)
	_, err = helm(t, "template", "hearsay", "hearsay", maps, "--set=resources.limits.memory=256Mi")
	if err == nil || !strings.Contains(err.Error(), "less than the 300Mi") {
		t.Errorf("got %v", err)
	}
}
