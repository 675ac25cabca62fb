package migrate

import (
	"fmt"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/definition"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
)

// watch is a watch in Consul's configuration.
type watch struct {
	place  string // its file and line
	params map[string]any
}

func watchesOf(path string, setting definition.Setting) (all []watch) {
	list, isList := setting.Value.([]any)
	if !isList {
		list = []any{setting.Value}
	}
	for _, one := range list {
		params, _ := one.(map[string]any)
		all = append(all, watch{fmt.Sprintf("%s: line %d", path, setting.Line), params})
	}
	return all
}

func (s *survey) watches(f *folder) {
	for _, w := range f.watches {
		add(&s.Blocks, "%s: the agent runs no watches. %s", w.place, w.replacement(s.local, s.Datacenter))
	}
}

// A command replaces a watch only if it has a counterpart for each parameter that selects data.
var (
	// neutralParams select nothing.
	neutralParams = []string{"type", "args", "handler", "handler_type", "http_handler_config", "token", "stale"}
	// ownParams are those that the commands of hearsay have, by the type of the watch.
	ownParams = map[string][]string{"key": {"key"}, "keyprefix": {"prefix"}, "services": {}, "service": {"service", "tag", "passingonly"}}
	// consulTypes are those for which "consul watch" works with hearsay, and consulParams are its flags.
	consulTypes  = []string{"key", "keyprefix", "services", "service", "nodes", "checks", "event"}
	consulParams = []string{"datacenter", "filter", "key", "name", "passingonly", "prefix", "service", "state", "tag"}
)

func (w watch) text(name string) string {
	text, _ := w.params[name].(string)
	return text
}

// selectors returns the names of the parameters that select data, for an agent in a datacenter.
func (w watch) selectors(datacenter string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.params)), func(name string) bool {
		isHere := name == "datacenter" && strings.EqualFold(w.text(name), datacenter)
		return isHere || w.params[name] == "" || slices.Contains(neutralParams, name)
	})
}

func except(names, known []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(known, name) })
}

// replacement says what to run in the place of a watch. If there is a command, the text ends with it.
func (w watch) replacement(at cmdline.Agent, datacenter string) string {
	kind, selectors := w.text("type"), w.selectors(datacenter)
	if !slices.Contains(consulTypes, kind) {
		return fmt.Sprintf("No command replaces one of the type %q.", kind)
	}
	if unknown := except(selectors, consulParams); len(unknown) > 0 {
		return fmt.Sprintf("No command replaces one with %s.", strings.Join(unknown, ", "))
	}
	handler, notes := w.handler()
	command, variable := w.consulCommand(at, selectors, handler), "CONSUL_HTTP_TOKEN"
	if known, has := ownParams[kind]; has && len(except(selectors, known)) == 0 {
		command, variable = w.ownCommand(at, handler), "HEARSAY_TOKEN"
	}
	if w.text("token") != "" { // a report shows no secrets
		notes += "Set " + variable + " to the token of this watch. "
	}
	return notes + "Run this as a service: " + command
}

// handler returns the program of a watch with its arguments, and a sentence on what the operator must add.
func (w watch) handler() (words []string, note string) {
	words = textsOf(w.params["args"])
	switch {
	case w.text("handler_type") == "http": // its URL and headers may have secrets
		return []string{"PROGRAM"}, "For PROGRAM, name one that sends its input to the HTTP handler, such as curl --data-binary @- URL. "
	case len(words) == 0 && runtime.GOOS == "windows":
		return []string{"cmd", "/C", w.text("handler")}, ""
	case len(words) == 0:
		return []string{"sh", "-c", w.text("handler")}, ""
	case strings.Index(words[0], "/") > 0 && !filepath.IsAbs(words[0]):
		return words, "The path of its program is relative, so use Consul's working directory. "
	}
	return words, ""
}

func (w watch) ownCommand(at cmdline.Agent, handler []string) string {
	words, operand := []string{"services"}, w.text("service")
	switch w.text("type") { // Consul ignores slashes before a key
	case "key":
		words, operand = []string{"kv", "watch", "--exact"}, strings.TrimLeft(w.text("key"), "/")
	case "keyprefix":
		words, operand = []string{"kv", "watch"}, strings.TrimLeft(w.text("prefix"), "/")
	}
	var flags []string
	for _, tag := range except(textsOf(w.params["tag"]), []string{""}) {
		if strings.HasPrefix(tag, "-") {
			flags = append(flags, "--tag="+tag)
		} else {
			flags = append(flags, "--tag", tag)
		}
	}
	if w.params["passingonly"] == true {
		flags = append(flags, "--passing")
	}
	flags = append(flags, "--exec", cmdline.Exec(handler...))
	if strings.HasPrefix(operand, "-") {
		flags = append(flags, cmdline.Here, "--", operand)
	} else if operand != "" {
		words = append(words, operand)
	}
	return at.Command(append(words, flags...)...)
}

func (w watch) consulCommand(at cmdline.Agent, selectors, handler []string) string {
	words := []string{"consul", "watch", "-http-addr=" + at.HTTP}
	at.HTTP = "" // the other flags have the same names in Consul
	words = append(append(words, at.Flags()...), "-type="+w.text("type"))
	for _, name := range selectors {
		if w.params[name] == true {
			words = append(words, "-"+name+"=true")
		}
		for _, value := range textsOf(w.params[name]) {
			words = append(words, "-"+name+"="+value)
		}
	}
	if w.params["stale"] == true {
		words = append(words, "-stale")
	}
	return cmdline.Join(slices.Concat(words, []string{"-shell=false"}, handler)...)
}
