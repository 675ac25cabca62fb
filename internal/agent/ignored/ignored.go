// Package ignored reports the fields of a request body that have no effect.
//
// Consul refuses unknown fields. The agent accepts them, because they may come from a client of a newer Consul,
// but it warns about each field that has a value. Clients routinely send empty fields, and send back the objects
// that they have read, so neither empty fields nor read-only fields cause a warning.
package ignored

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Field is a field of a JSON object that has a value, but no effect.
type Field struct {
	// Within is the path of the enclosing object, such as "ServiceIdentities". It is empty at the top level.
	Within string
	Name   string
	Object map[string]any // the enclosing object
}

// Path returns the name of the field, preceded by the names of the enclosing fields.
func (f Field) Path() string { return strings.TrimPrefix(f.Within+"."+f.Name, ".") }

// Find returns the fields that package json drops when it decodes a text into a T. It returns nil for invalid JSON.
func Find[T any](text []byte) []Field {
	var body any
	_ = json.Unmarshal(text, &body) // the caller's own decoder reports the error
	return find("", body, reflect.TypeFor[T]())
}

func find(path string, value any, into reflect.Type) (found []Field) {
	list, _ := value.([]any)
	object, _ := value.(map[string]any)
	switch into.Kind() {
	case reflect.Pointer:
		return find(path, value, into.Elem())
	case reflect.Slice:
		for _, item := range list {
			found = append(found, find(path, item, into.Elem())...)
		}
	case reflect.Struct:
		known := reflect.VisibleFields(into)
		for _, name := range slices.Sorted(maps.Keys(object)) {
			f := Field{Within: path, Name: name, Object: object}
			if i := slices.IndexFunc(known, f.decodesInto); i >= 0 {
				found = append(found, find(f.Path(), object[name], known[i].Type)...)
			} else if Matters(name, object[name]) {
				found = append(found, f)
			}
		}
	}
	return found
}

func (f Field) decodesInto(target reflect.StructField) bool {
	tag, _, _ := strings.Cut(target.Tag.Get("json"), ",")
	return target.IsExported() && !target.Anonymous && strings.EqualFold(f.Name, cmp.Or(tag, target.Name))
}

// readOnly lists the fields that only a server sets, in any kind of object.
var readOnly = []string{"createindex", "modifyindex", "lockindex", "raftindex", "createtime", "hash", "contenthash", "templateid"}

// Matters reports whether the sender of a field probably expects the field to have an effect.
func Matters(name string, value any) bool {
	key := normalize(name)
	isComment := strings.HasPrefix(name, "#") || strings.HasPrefix(name, "/") || key == "comment"
	isDefault := (key == "namespace" || key == "partition") && value == "default"
	return !isComment && !isDefault && !slices.Contains(readOnly, key) && !isEmpty(value)
}

var separators = strings.NewReplacer("_", "", "-", "")

func normalize(name string) string { return strings.ToLower(separators.Replace(name)) }

// isEmpty reports whether a value is what a client sends for a field that its user has not set.
func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return !slices.ContainsFunc(value, func(item any) bool { return !isEmpty(item) })
	case map[string]any:
		return isEmpty(slices.Collect(maps.Values(value)))
	}
	return slices.Contains([]any{nil, false, 0.0, json.Number("0"), "", "0s", "0001-01-01T00:00:00Z"}, value)
}

// namesMax bounds the names in a warning, in bytes. By default, nginx accepts only 4 KiB of response headers.
const namesMax = 1500

// Names collects the names of ignored fields for a warning, in bounded memory. The zero value is empty.
type Names struct {
	quoted []string
	size   int
	more   bool // some names did not fit
}

// Add adds a name, unless it has been added before.
func (n *Names) Add(name string) {
	quoted := fmt.Sprintf("%+.80q", name)
	switch {
	case slices.Contains(n.quoted, quoted):
	case n.size+len(quoted) > namesMax:
		n.more = true
	default:
		n.quoted = append(n.quoted, quoted)
		n.size += len(quoted) + len(", ")
	}
}

// AddFields adds the paths of some fields.
func (n *Names) AddFields(fields []Field) {
	for _, f := range fields {
		n.Add(f.Path())
	}
}

const warningPrefix = "ignored fields: "

// IsWarning reports whether a text is a result of [Names.Warning].
func IsWarning(text string) bool { return strings.HasPrefix(text, warningPrefix) }

// Warning returns one line of ASCII that lists the names, or the empty string if there are no names.
func (n *Names) Warning() string {
	if len(n.quoted) == 0 {
		return ""
	}
	text := warningPrefix + strings.Join(n.quoted, ", ")
	if n.more {
		text += " and more"
	}
	return text
}
