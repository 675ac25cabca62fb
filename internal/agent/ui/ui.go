// Package ui is the dashboard of an agent: pages that a browser shows, and no data. They use
// the HTTP interface of the agent that serves them, and nothing else.
//
// The files in static are served as they are. main.js begins; cluster.js follows the cluster, and each
// page is a file in views. The explorer of gossip in sim asks nothing of an agent.
//
// The explorer must also work as a static site, so it repeats package epidemic in JavaScript. Change both, and compare them
// by testdata/runs.json. WebAssembly would be over a hundred times larger, hardly faster, and need wasm-unsafe-eval on a page
// that can change a cluster. Running the simulation in the agent would let any visitor use its CPU, and there are too many
// combinations of settings to record all runs.
package ui

import (
	"embed"
	"io/fs"
	"net/http"
)

// Path is where the dashboard begins.
const Path = "/ui/"

//go:embed static
var files embed.FS

// policy keeps a browser from loading or running anything that is not served here.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Handler serves the dashboard below [Path].
func Handler() http.Handler {
	static, err := fs.Sub(files, "static")
	if err != nil {
		panic(err) // the folder is embedded
	}
	serve := http.StripPrefix(Path, http.FileServerFS(static))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Referrer-Policy", "no-referrer")
		serve.ServeHTTP(w, r)
	})
}
