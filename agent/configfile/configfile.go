// Package configfile reads the agent's configuration file: TOML, with a key for each flag of
// hearsay agent and the same name. Unknown keys, values of the wrong type and invalid values are
// errors with file and line, since nobody would notice a setting that is ignored.
package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/internal/dnsaddr"
	"github.com/hearsay-gossip/hearsay/agent/internal/httpaddr"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/plaintext"
	"github.com/hearsay-gossip/hearsay/member"
)

// sizeMax bounds a file in bytes. The longest useful one is a page of seeds.
const sizeMax = 1 << 20

// ErrFile is wrapped by all errors about a file.
var ErrFile = errors.New("configuration file")

// file has a field for each key. Pointers tell absent from zero.
type file struct {
	Name          *string  `toml:"name"`
	Bind          *string  `toml:"bind"`
	Advertise     *string  `toml:"advertise"`
	Join          []string `toml:"join"`
	Network       *string  `toml:"network"`
	Zone          *string  `toml:"zone"`
	NodeMeta      []string `toml:"node-meta"`
	PairWaits     *bool    `toml:"pair-waits"`
	StreamOnly    *bool    `toml:"stream-only"`
	MembersMax    *uint32  `toml:"members-max"`
	MaxMessage    *uint32  `toml:"max-message-size"`
	Secret        *string  `toml:"secret"`
	Data          *string  `toml:"data"`
	DataOwner     *string  `toml:"data-owner"`
	StrictReady   *bool    `toml:"strict-ready"`
	Dev           *bool    `toml:"dev"`
	Insecure      *bool    `toml:"insecure"`
	HTTP          *string  `toml:"http"`
	HTTPMode      *string  `toml:"http-socket-mode"`
	HTTPHosts     []string `toml:"http-hosts"`
	HTTPWriters   []string `toml:"http-write-networks"`
	HTTPConns     *uint32  `toml:"http-max-conns-per-client"`
	TLSCert       *string  `toml:"tls-cert"`
	TLSKey        *string  `toml:"tls-key"`
	TLSClientCA   *string  `toml:"tls-client-ca"`
	TokenFile     *string  `toml:"token-file"`
	RequireToken  *bool    `toml:"require-token"`
	ACL           *string  `toml:"acl"`
	ACLDefault    *string  `toml:"acl-default-token-file"`
	ACLSecrets    *string  `toml:"acl-secrets-key-file"`
	AuditLog      *string  `toml:"audit-log"`
	Datacenter    *string  `toml:"datacenter"`
	Gateway       *string  `toml:"gateway"`
	Remote        []string `toml:"remote"`
	GatewayCA     *string  `toml:"gateway-ca"`
	GatewayAllow  []string `toml:"gateway-allow"`
	Pprof         *bool    `toml:"pprof"`
	DNS           *string  `toml:"dns"`
	Primary       *string  `toml:"primary-datacenter"`
	StrictQueries *bool    `toml:"strict-queries"`
	DNSDomain     *string  `toml:"dns-domain"`
	DNSRecursors  []string `toml:"dns-recursors"`
	DNSTTLs       []string `toml:"dns-ttls"`
	DNSPassing    *bool    `toml:"dns-only-passing"`
	DNSPacketMax  *int     `toml:"dns-packet-max"`
	DNSTruncate   *bool    `toml:"dns-truncate"`
	ServiceDir    *string  `toml:"service-dir"`
	ServiceGuard  *bool    `toml:"service-guard"`
	CheckCommands *bool    `toml:"check-commands"`
	Redirects     *bool    `toml:"check-redirects"`
	CheckNetworks []string `toml:"check-networks"`
	CheckCA       *string  `toml:"check-ca"`
	CheckCert     *string  `toml:"check-cert"`
	CheckKey      *string  `toml:"check-key"`
	CheckUpdate   *string  `toml:"check-update-interval"`
	DiscardOutput *bool    `toml:"discard-check-output"`
	MaxStale      *string  `toml:"max-stale"`
	KVCopies      any      `toml:"kv-copies"` // a number or a string
	LeaveTimeout  *string  `toml:"leave-timeout"`
	ForgetDead    *string  `toml:"forget-dead-after"`
	ListLeft      *string  `toml:"list-left"`
	LogLevel      *string  `toml:"log-level"`
	LogFormat     *string  `toml:"log-format"`

	// Former names.
	MaxEvent *uint32 `toml:"max-event-size"`
}

// renamed has the present name of each key that had another one.
var renamed = map[string]string{"max-event-size": "max-message-size"}

// checks say what the values of some keys, or of their elements, must be.
var checks = map[string]func(string) error{
	"name":              func(v string) error { return member.Name(v).Validate() },
	"bind":              hostPort,
	"http":              httpAddrs,
	"dns-recursors":     func(v string) error { _, err := dnsaddr.Recursor(v); return err },
	"advertise":         func(v string) error { return node(hearsay.Config{Advertise: v}) },
	"join":              func(v string) error { return node(hearsay.Config{Seeds: []string{v}}) },
	"http-hosts":        hostName,
	"zone":              func(v string) error { return node(hearsay.Config{Zone: v}) },
	"max-stale":         notNegative,
	"kv-copies":         func(v string) error { _, err := records.ParseCopies(v); return err },
	"leave-timeout":     positive,
	"list-left":         positive,
	"network":           oneOf("lan", "wan", "local"),
	"log-level":         oneOf("debug", "info", "warn", "error"),
	"log-format":        oneOf("text", "json"),
	"forget-dead-after": positive,

	"check-update-interval": notNegative,
}

// Load returns the settings in a file by key, as a flag would take them: lists
// are joined by commas. Errors wrap ErrFile.
func Load(path string) (map[string]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFile, err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, sizeMax+1))
	if err == nil && len(text) > sizeMax {
		err = fmt.Errorf("over %d bytes", sizeMax)
	}
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w", ErrFile, path, err)
	}
	return Parse(path, text)
}

// Parse is Load for a text. Errors name it by path.
func Parse(path string, text []byte) (map[string]string, error) {
	decoded, err := plaintext.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w", ErrFile, path, err)
	}
	text = []byte(decoded)
	if err := checkKeys(path, text); err != nil {
		return nil, err
	}
	var f file
	d := toml.NewDecoder(strings.NewReader(decoded))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return nil, explain(path, err)
	}
	all := settings(&f)
	if err := check(path, text, all); err != nil {
		return nil, err
	}
	out := make(map[string]string, len(all))
	for key, values := range all {
		if key == "node-meta" { // a value may have commas
			for i := range values {
				values[i] = strings.ReplaceAll(values[i], ",", `\,`)
			}
		}
		out[key] = strings.Join(values, ",")
		if key == "join" && strings.Contains(out[key], "exec:") { // a command may have commas
			out[key] = strings.Join(values, "\x00")
		}
	}
	for former, now := range renamed {
		if value, given := out[former]; given {
			out[now] = cmp.Or(out[now], value)
			delete(out, former)
		}
	}
	return out, nil
}

// check returns what is wrong with the values, in the order of the file.
func check(path string, text []byte, all map[string][]string) error {
	var p unstable.Parser
	p.Reset(text)
	var errs []error
	for p.NextExpression() {
		key := p.Expression().Key()
		key.Next()
		name := strings.ToLower(string(key.Node().Data)) // as the decoder compares it
		rule := checks[name]
		if rule == nil {
			continue
		}
		for _, value := range all[name] {
			if err := rule(value); err != nil && len(errs) < errorsMax {
				line := p.Shape(key.Node().Raw).Start.Line
				errs = append(errs, fmt.Errorf("%w %s:%d: %s %q: %w", ErrFile, path, line, key.Node().Data, value, err))
			}
		}
	}
	return errors.Join(append(errs, p.Error())...)
}

// explain adds file and line to each error: "configuration file x.toml:3: …".
func explain(path string, err error) error {
	if strict, is := errors.AsType[*toml.StrictMissingError](err); is {
		var all []error
		for i := range strict.Errors {
			e := &strict.Errors[i]
			line, _ := e.Position()
			all = append(all, fmt.Errorf("%w %s:%d: unknown key %q", ErrFile, path, line, strings.Join(e.Key(), ".")))
		}
		return errors.Join(all...)
	}
	if fault, is := errors.AsType[*toml.DecodeError](err); is {
		line, _ := fault.Position()
		what := strings.TrimPrefix(fault.Error(), "toml: ")
		if key := strings.Join(fault.Key(), "."); key != "" {
			if strings.Contains(what, "cannot ") { // wrong type; the library's message names a Go type
				what = cmp.Or(wanted(key), what)
			}
			what = key + ": " + what
		}
		return fmt.Errorf("%w %s:%d: %s", ErrFile, path, line, what)
	}
	return fmt.Errorf("%w %s: %w", ErrFile, path, err)
}

// wanted says what kind of value a key takes, and returns "" for an unknown key.
func wanted(key string) string {
	for field := range reflect.TypeFor[file]().Fields() {
		if field.Tag.Get("toml") != key {
			continue
		}
		switch t := field.Type; {
		case t.Kind() == reflect.Slice:
			return `want a list of strings, such as ["a", "b"]`
		case t.Kind() == reflect.Interface:
			return `want a number, or "all"`
		case t.Elem().Kind() == reflect.Bool:
			return "want true or false"
		case t.Elem().Kind() == reflect.String:
			return "want a string in quotes"
		}
		return fmt.Sprintf("want a whole number from 0 to %d", uint32(math.MaxUint32))
	}
	return ""
}

// settings returns the values of the fields that are there.
func settings(f *file) map[string][]string {
	all := make(map[string][]string)
	v := reflect.ValueOf(f).Elem()
	for i := range v.NumField() {
		field, key := v.Field(i), v.Type().Field(i).Tag.Get("toml")
		switch {
		case field.IsNil():
		case field.Kind() == reflect.Slice:
			all[key] = field.Interface().([]string)
		default:
			all[key] = []string{fmt.Sprint(field.Elem().Interface())}
		}
	}
	return all
}

// Keys returns the names of all keys, in the order of the documentation, without former names.
func Keys() []string {
	var keys []string
	for field := range reflect.TypeFor[file]().Fields() {
		if key := field.Tag.Get("toml"); renamed[key] == "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// httpAddrs checks addresses of the HTTP interface: one or several, over TCP or in the file system.
func httpAddrs(v string) error {
	for _, addr := range plaintext.List(v) {
		if _, err := httpaddr.Parse(addr); err != nil {
			return err
		}
	}
	return nil
}

func hostPort(v string) error {
	if _, _, err := net.SplitHostPort(v); err != nil {
		return errors.New("want host:port")
	}
	return nil
}

// node checks one setting by the rules of the node.
func node(cfg hearsay.Config) error {
	cfg.Name, cfg.Insecure = "x", true
	return cfg.Validate()
}

func hostName(v string) error {
	if v == "" || strings.ContainsAny(v, ", /") {
		return errors.New("want a host name")
	}
	return nil
}

func oneOf(choices ...string) func(string) error {
	return func(v string) error {
		if !slices.ContainsFunc(choices, func(c string) bool { return strings.EqualFold(c, v) }) {
			return errors.New("want one of " + strings.Join(choices, ", "))
		}
		return nil
	}
}

func notNegative(v string) error {
	if d, err := time.ParseDuration(v); err != nil || d < 0 {
		return errors.New("want a duration such as 30s, or 0 for no limit")
	}
	return nil
}

func positive(v string) error {
	if d, err := time.ParseDuration(v); err != nil || d <= 0 {
		return errors.New("want a positive duration such as 5s")
	}
	return nil
}
