package plaintext

import "net/url"

// PublicURL returns a URL without the parts that may hold a secret: its user and password, its query and its fragment.
// It returns the empty string for a text that is no URL.
func PublicURL(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	u.RawQuery, u.ForceQuery, u.Fragment = "", false, ""
	u.User = nil // API keys often stand in the place of the user
	return u.String()
}
