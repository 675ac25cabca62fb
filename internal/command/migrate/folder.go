package migrate

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/definition"
)

// folder is what Consul's configuration directory holds.
type folder struct {
	dir              string          // empty if there is none
	services, checks map[string]bool // by ID
	commands         bool            // some check runs a command
	watches          []watch
	// settings has the values of the agent's settings by names such as "acl.tokens.default". Later files win.
	settings map[string]any
}

// folder examines the configuration files.
func (s *survey) folder(dir string) *folder {
	f := &folder{services: make(map[string]bool), checks: make(map[string]bool), settings: make(map[string]any)}
	if dir == "" {
		add(&s.Unchecked, "Consul's configuration files were not read: name their directory with --config-dir.")
		return f
	}
	paths, _, err := definition.List(dir)
	if err == nil {
		f.dir, err = filepath.Abs(dir)
	}
	if err != nil {
		add(&s.Unchecked, "%v", err)
	}
	var files []*definition.File
	for _, path := range paths {
		file := s.file(path)
		if file == nil {
			continue
		}
		files = append(files, file)
		for _, setting := range file.Settings {
			if setting.Name == "watches" {
				f.watches = append(f.watches, watchesOf(path, setting)...)
			} else {
				f.note(setting.Name, setting.Value)
			}
		}
	}
	set := definition.Merge(files)
	for _, w := range set.Replaced {
		add(&s.Works, "%v. Consul does the same.", w)
	}
	for i := range set.StandIns {
		add(&s.Blocks, "%s.", definition.StandInWarning(&set.StandIns[i]))
	}
	var ids []string
	checks := set.Checks
	for i := range set.Services {
		r := &set.Services[i]
		f.services[r.Service.ID], ids, checks = true, append(ids, r.Service.ID), append(checks, r.Checks...)
	}
	for i := range checks {
		d := &checks[i]
		f.checks[d.ID], f.commands = true, f.commands || d.Problem == "" && d.Kind() == catalog.KindCommand
		if d.Problem != "" {
			add(&s.Blocks, "%s: %s. Check %q would stay critical.", d.Source, d.Problem, d.ID)
		}
	}
	addAny(&s.Works, "Services in files", ids, "hearsay reads the same files.")
	if dropped := slices.DeleteFunc(slices.Sorted(maps.Keys(f.settings)), isCarried); len(dropped) > 0 {
		add(&s.Differs, "Settings of Consul that are not carried over (%d): %s. hearsay ignores them.", len(dropped), strings.Join(dropped, ", "))
	}
	addAny(&s.Blocks, "Files that Consul reads and hearsay skips", hidden(dir), "Remove the dot from their names.")
	return f
}

// note adds a setting, or each one in a block.
func (f *folder) note(name string, value any) {
	list, isList := value.([]any)
	block, isBlock := value.(map[string]any)
	switch {
	case isBlock:
		for key, inner := range block {
			f.note(name+"."+key, inner)
		}
	case isList && len(textsOf(list)) == 0: // blocks of HCL
		for _, item := range list {
			f.note(name, item)
		}
	case isList: // Consul joins the lists of its files
		earlier, _ := f.settings[name].([]any)
		f.settings[name] = append(earlier, list...)
	default:
		f.settings[name] = value
	}
}

// text returns the first of some settings that is set.
func (f *folder) text(names ...string) string {
	for _, name := range names {
		if value, set := f.settings[name]; set {
			return fmt.Sprint(value)
		}
	}
	return ""
}

// carried are the settings and blocks of Consul that the report deals with, or that a cluster without
// servers has no use for.
var carried = strings.Fields(`acl.enabled acl.default_policy acl.tokens acl.enable_token_replication acl.enable_token_persistence
	addresses advertise_addr alt_domain autopilot bind_addr bootstrap bootstrap_expect client_addr data_dir datacenter disable_update_check
	dns_config.node_ttl dns_config.only_passing dns_config.service_ttl domain enable_local_script_checks enable_script_checks encrypt http_config.allow_write_http_from
	node_id node_meta node_name performance ports primary_datacenter raft_protocol reconnect_timeout recursors retry_join retry_join_wan server start_join
	check_update_interval discard_check_output dns_config.enable_truncate
	ca_file cert_file key_file verify_incoming verify_incoming_https verify_incoming_rpc verify_outgoing verify_server_hostname tls.internal_rpc
	tls.defaults.ca_file tls.defaults.cert_file tls.defaults.key_file tls.defaults.verify_incoming tls.defaults.verify_outgoing
	tls.https.ca_file tls.https.cert_file tls.https.key_file tls.https.verify_incoming`)

func isCarried(setting string) bool {
	return slices.ContainsFunc(carried, func(name string) bool { return setting == name || strings.HasPrefix(setting, name+".") })
}

// file reads one file. It returns nil if the agent would not start with it.
func (s *survey) file(path string) *definition.File {
	content, err := definition.Content(path)
	if err != nil {
		add(&s.Unchecked, "%v", err)
		return nil
	}
	file, err := definition.Read(path, content)
	if err != nil {
		for line := range strings.SplitSeq(err.Error(), "\n") {
			add(&s.Blocks, "%s: %s", path, line)
		}
		return nil
	}
	for _, u := range file.Unfit {
		add(&s.Blocks, "%s: %v", path, u.Err)
	}
	for _, w := range file.Warnings {
		if !w.Repeats { // those have findings of their own
			add(&s.Differs, "%s: %v", path, w)
		}
	}
	return &file
}

// hidden returns the definitions whose names begin with a dot.
func hidden(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the caller has reported that
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); strings.HasPrefix(e.Name(), ".") && (ext == ".json" || ext == ".hcl") {
			names = append(names, e.Name())
		}
	}
	return names
}

// textsOf returns a string, or those in a list.
func textsOf(value any) (texts []string) {
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	for _, item := range list {
		if text, is := item.(string); is {
			texts = append(texts, text)
		}
	}
	return texts
}
