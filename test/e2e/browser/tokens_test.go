package browser

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// With rules on, the dashboard asks for a token once, shows what that may read, and says what it lacks.
func TestTheDashboardWorksWithRules(t *testing.T) {
	const management, reader, weak = "the-management-token", "aaaaaaaa-2222-4333-8444-555555555555", "bbbbbbbb-2222-4333-8444-555555555555"
	const blind, blindAccessor = "cccccccc-2222-4333-8444-555555555555", "dddddddd-2222-4333-8444-555555555555"
	dir := t.TempDir()
	binary, file := program(t), filepath.Join(dir, "token")
	if err := os.WriteFile(file, []byte(management), 0o600); err != nil {
		t.Fatal(err)
	}
	a := &agent{name: "n1", args: []string{
		binary, "agent", "--dev", "--name", "n1", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--acl", "enforce", "--token-file", file,
	}}
	a.start(t)
	const rules = `agent_prefix "" { policy = "read" } node "n1" { policy = "read" } service "web" { policy = "read" } key_prefix "open" { policy = "read" }`
	for _, write := range [][2]string{
		{"acl/policy", `{"Name": "p", "Rules": ` + quote(rules) + `}`},
		{"acl/token", `{"SecretID": "` + reader + `", "Policies": [{"Name": "p"}]}`},
		{"acl/policy", `{"Name": "q", "Rules": "agent_prefix \"\" { policy = \"read\" }"}`},
		{"acl/token", `{"AccessorID": "` + blindAccessor + `", "SecretID": "` + blind + `", "Policies": [{"Name": "q"}]}`},
		{"acl/token", `{"SecretID": "` + weak + `"}`},
		{"agent/service/register", `{"Name": "web"}`},
		{"agent/service/register", `{"Name": "hidden"}`},
		{"kv/open-key", "1"},
		{"kv/hidden", "1"},
	} {
		a.put(t, "/v1/"+write[0]+"?token="+management, write[1])
	}

	p := open(t, a)
	enter := func(token, why string) {
		t.Helper()
		p.wait("the page asks for a token: "+why, `document.querySelector("#token[open] [role=alert]")?.textContent.includes(`+quote(why)+`)`)
		do(p, "enter a token", chromedp.Evaluate[bool](`document.querySelector("#token input").value = `+quote(token)+`; document.querySelector("#token button").click(); true`))
	}
	enter("“"+reader+"”", "")
	enter("wrong", "only ASCII characters")
	enter(weak, "does not know")
	enter(reader, `lacks read on agent "n1"`)
	p.shows("n1 sees 1 live member")
	for page, text := range map[string]string{"services": "web", "facts": "open-key"} {
		p.visit(page, text)
		p.wait("nothing hidden is shown", `!document.body.innerText.includes("hidden")`)
	}
	p.visit("events", "set the key open-key", "Your token may hide ")
	p.lacks("hidden")
	p.visit("service/hidden", "your token may hide entries here")
	p.visit("", "Nothing among the members and services that your token may read.")

	// Escape and Cancel keep the good token.
	for _, cancel := range []func(){
		func() { do(p, "press Escape", chromedp.KeyEvent(kb.Escape)) },
		func() { p.click("#token [name=cancel]") },
	} {
		p.click("#change-token")
		p.enter("#token[open] input", "half a tok")
		cancel()
		p.wait("the dialog is closed", `!document.querySelector("#token").open && document.querySelector("#token input").value === ""`)
		p.wait("the token is the same", `sessionStorage.getItem("hearsay-token") === `+quote(reader))
	}
	p.visit("facts/open-key", "Written by n1")
	p.click("[name=delete]")
	p.click("#confirm [name=confirm]")
	p.shows(`lacks write on key "open-key"`)
	p.click("#confirm [name=cancel]")
	p.visit("member/other", `lacks read on node "other"`)
	p.wait("the page does not ask again", `!document.querySelector("#token").open`)
	p.visit("services", "web")
	p.click("#change-token")
	enter(blind, "")
	p.shows("your token may hide entries here")
	p.lacks("No service is registered")
	p.photograph("token.png")

	a.send(t, "DELETE", "/v1/acl/token/"+blindAccessor+"?token="+management, "")
	p.shows("The agent refuses to show the cluster")
	p.lacks("not responding")
	enter(reader, "revoked")
	p.shows("web")
	p.usePhone()
	p.fitsTheScreen("the header with a token")
	p.photograph("token-phone.png")
	p.signOut()
	p.click("#token[open] [name=cancel]")
	p.lacks("web")
	p.lacks("Sign out")

	// A token that no header can carry may be in the storage of the tab.
	do(p, "store a bad token", chromedp.Evaluate[chromedp.Void](`sessionStorage.setItem("hearsay-token", "“x”")`))
	p.reload()
	p.click("#token[open] [name=cancel]")
	p.shows("The agent requires a token")
	p.click("#change-token")
	enter(management, "")
	p.shows("hidden")
	p.wait("no note is left", `document.querySelector("#notes li") === null`)
}

// signOut presses the button, and waits until the page has been loaded again.
func (p *page) signOut() {
	p.t.Helper()
	p.shows("Sign out")
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	if _, err := chromedp.RunResponse(ctx, chromedp.Click("#sign-out")); err != nil {
		p.t.Fatalf("sign out: %v", err)
	}
}
