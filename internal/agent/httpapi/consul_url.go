package httpapi

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// mendURL wraps a handler, so that it gets the URLs of Consul's interface as their clients meant them.
//
// A doubled slash comes from a base URL that ends with one. Reads are redirected, as by Consul. Writes
// are served at once, since many clients would follow a redirect with a GET, and report success.
func (s *Server) mendURL(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, query := s.mendedPath(r), r.URL.RawQuery
		if isConsul(path) {
			query = withLiteralValues(query)
		}
		query = withShortDatacenter(query)
		if path != r.URL.Path || query != r.URL.RawQuery {
			mended := r.Clone(r.Context())
			mended.URL.Path, mended.URL.RawPath, mended.URL.RawQuery = path, "", query
			if path != r.URL.Path && isRead(r) {
				redirect(w, mended, mended.URL.EscapedPath())
				return
			}
			r = mended
		}
		next.ServeHTTP(w, withLiteralMapKey(r))
	})
}

var slashes = regexp.MustCompile(`//+`)

// mendedPath returns the path of a request without doubled slashes before its key or name. If that does
// not lead to one of Consul's endpoints, it returns the path as it is.
func (s *Server) mendedPath(r *http.Request) string {
	const fixedMax = 6 // slashes before a name, as in /v1/agent/health/service/id/
	path := r.URL.Path
	for range fixedMax {
		if path+"/" == api.KVPath && isRead(r) {
			return api.KVPath
		}
		if !strings.Contains(path, "//") {
			break
		}
		if s.isEndpoint(r.Method, path) {
			return path
		}
		at := slashes.FindStringIndex(path)
		path = path[:at[0]+1] + path[at[1]:]
	}
	if path != r.URL.Path && s.isEndpoint(r.Method, path) {
		return path
	}
	return r.URL.Path
}

func (s *Server) isEndpoint(method, path string) bool {
	e, _, _ := s.table.find(method, path)
	return e != nil || strings.HasPrefix(path, api.KVPath)
}

// redirectsName redirects a read whose key or name has a doubled slash, or begins with a slash, unless
// exists finds it as it is. It reports whether it has. A slash that is written as %2F is never dropped.
func redirectsName(w http.ResponseWriter, r *http.Request, exists func() bool) bool {
	if !strings.Contains(r.URL.Path, "//") || !isRead(r) || !strings.Contains(r.URL.EscapedPath(), "//") || exists() {
		return false
	}
	redirect(w, r, slashes.ReplaceAllString(r.URL.EscapedPath(), "/"))
	return true
}

// redirect leads to an escaped path, with the query of the request. [http.Redirect] would also resolve
// dots, which may be a part of a key.
func redirect(w http.ResponseWriter, r *http.Request, path string) {
	if r.URL.RawQuery != "" {
		path += "?" + r.URL.RawQuery
	}
	w.Header().Set("Location", path)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusMovedPermanently)
}

// withLiteralValues escapes the semicolons and stray percent signs in the values of a query, as in
// ?note=ok;disk 50%. The standard library would drop these parameters.
func withLiteralValues(query string) string {
	if !strings.ContainsAny(query, ";%") {
		return query
	}
	var out strings.Builder
	inValue := false
	for i := range len(query) {
		c := query[i]
		switch {
		case c == '=' || c == '&':
			inValue = c == '='
		case inValue && (c == ';' || c == '%' && !isEscape(query[i:])):
			out.WriteString(url.QueryEscape(query[i : i+1]))
			continue
		}
		out.WriteByte(c)
	}
	return out.String()
}

// isEscape reports whether a text begins with a percent sign and two hexadecimal digits.
func isEscape(text string) bool {
	return len(text) >= 3 && strings.Trim(text[1:3], "0123456789abcdefABCDEF") == ""
}
