package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/agent/configfile"
	"github.com/hearsay-gossip/hearsay/internal/agent/setting"
)

// agentFlags returns the flags of hearsay agent, without those that are not
// settings.
func agentFlags(t *testing.T) []*kong.Flag {
	t.Helper()
	parser, err := newParser(new(commands), &terminal{ctx: context.Background()}, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range parser.Model.Children {
		if c.Name == "agent" {
			return slices.DeleteFunc(slices.Clone(c.Flags), func(f *kong.Flag) bool { return f.Name == "config" })
		}
	}
	t.Fatal("the command agent was not found")
	return nil
}

func TestFlagsVariablesAndKeysAreTheSameSettings(t *testing.T) {
	var flags []string
	for _, f := range agentFlags(t) {
		flags = append(flags, f.Name)
		var want []string
		for _, name := range append([]string{f.Name}, f.Aliases...) {
			want = append(want, "HEARSAY_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")))
		}
		if !slices.Equal(f.Envs, want) {
			t.Errorf("--%s has the variables %q, want %q", f.Name, f.Envs, want)
		}
	}
	keys := configfile.Keys()
	slices.Sort(flags)
	slices.Sort(keys)
	if !slices.Equal(flags, keys) {
		t.Errorf("flags are %q\nkeys are  %q", flags, keys)
	}
}

func TestDocumentationNamesEverySetting(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "settings.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range agentFlags(t) {
		if !strings.Contains(string(page), "`"+f.Name+"`") {
			t.Errorf("the setting %s is not documented", f.Name)
		}
	}
}

// Some defaults are duplicated where the constant of another package cannot be used.
func TestDefaultsAreEqualWhereverTheyAreWritten(t *testing.T) {
	var cli commands
	parser, err := newParser(&cli, &terminal{ctx: context.Background()}, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.Parse([]string{"agent"}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		what      string
		got, want any
	}{
		{"port", agent.DefaultBind, ":" + strconv.Itoa(hearsay.DefaultPort)},
		{"HTTP address of agents and clients", agent.DefaultHTTP, client.DefaultAddr},
		{"--leave-timeout", cli.Agent.LeaveTimeout, agent.DefaultLeave},
		{"--list-left", cli.Agent.ListLeft, agent.DefaultListLeft},
	} {
		if c.got != c.want {
			t.Errorf("%s: %v and %v", c.what, c.got, c.want)
		}
	}
}

func TestWordsOfAListAreReadInAnyCase(t *testing.T) {
	t.Setenv("HEARSAY_NETWORK", "WAN")
	t.Setenv("HEARSAY_LOG_FORMAT", "Json")
	var cli commands
	parser, err := newParser(&cli, &terminal{ctx: context.Background()}, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.Parse([]string{"agent", "--log-level", "WARN"}); err != nil {
		t.Fatal(err)
	}
	if c := cli.Agent; c.Network != "wan" || c.LogFormat != "json" || c.LogLevel != "warn" {
		t.Errorf("read as %s, %s and %s", c.Network, c.LogFormat, c.LogLevel)
	}
	if _, err := parser.Parse([]string{"agent", "--network", "moon"}); err == nil {
		t.Error("a value that is not in the list was accepted")
	}
}

func TestEachSettingChangesTheConfigurationInItsOwnWay(t *testing.T) {
	configOf := func(c *agentCmd) string {
		cfg, err := c.config()
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%#v", cfg)
	}
	samples := map[reflect.Kind]any{reflect.String: "7", reflect.Slice: []string{"7"}, reflect.Bool: true, reflect.Int: 7, reflect.Uint32: 7, reflect.Int64: 7}
	seen := map[string]string{configOf(new(agentCmd)): "no setting"}
	for _, s := range setting.All() {
		if strings.HasPrefix(s.Name, "log-") { // the command makes the logger
			continue
		}
		var c agentCmd
		field := reflect.ValueOf(&c.Values).Elem().FieldByIndex(s.Field.Index)
		field.Set(reflect.ValueOf(samples[field.Kind()]).Convert(field.Type()))
		got := configOf(&c)
		if other, same := seen[got]; same {
			t.Errorf("%s gives the same configuration as %s", s.Name, other)
		}
		seen[got] = s.Name
	}
}
