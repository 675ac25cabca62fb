package definition

import (
	"strings"
	"testing"
)

func TestACheckUnderAMisspeltKeyCounts(t *testing.T) {
	const tcp = `{"tcp": "a:1", "interval": "1m"}`
	service := func(fields string) string { return `"service": {"name": "a", ` + fields + "}" }
	for text, want := range map[string]string{
		service(`"chek": ` + tcp):                            "service:a=tcp",
		service(`"Chekc": ` + tcp):                           "service:a=tcp",
		service(`"health_check": ` + tcp):                    "service:a=tcp",
		service(`"cheks": [` + tcp + `, {"ttl": "1m"}]`):     "service:a:1=tcp service:a:2=ttl",
		service(`"check": {"ttl": "1m"}, "checkss": ` + tcp): "service:a=ttl service:a:2=tcp",
		`"chack": {"name": "disk", "ttl": "1m"}`:             "disk=ttl",

		// These stay without effect.
		service(`"check_disabled": ` + tcp): "",
		service(`"#check": ` + tcp):         "",
		service(`"xcheck": ` + tcp):         "",
		service(`"healthcheck": "/up"`):     "",
		service(`"chek": {"path": "/up"}`):  "",
		service(`"chek": {"ttl": "soon"}`):  "",
		`"chek": {"ttl": "1m"}`:             "",

		service(`"check": ` + tcp + `, "chek": {"id": "service:a", "ttl": "1m"}`): "service:a=tcp",
	} {
		f, err := Read("a.json", []byte("{"+text+"}"))
		checks := f.Checks
		for _, s := range f.Services {
			checks = append(checks, s.Checks...)
		}
		var got []string
		for _, d := range checks {
			got = append(got, d.ID+"="+string(d.Kind()))
		}
		if err != nil || len(f.Warnings) == 0 || strings.Join(got, " ") != want {
			t.Errorf("%s: %q, %v, %v; want %q and a warning", text, got, f.Warnings, err, want)
		}
	}
}
