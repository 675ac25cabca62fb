package acl

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/parser"
	"github.com/hashicorp/hcl/hcl/scanner"
	hcltoken "github.com/hashicorp/hcl/hcl/token"
)

const (
	prefixWord = "_prefix"
	// depthMax is how deep brackets may be nested. Rules need five levels. The HCL parser takes
	// quadratic time to report an error that lies deep.
	depthMax = 16
	// warningsMax bounds the warnings about one text, since they are sent as headers.
	warningsMax = 8
)

var errDeep = errors.New("nested too deeply")

// Parse reads rules: JSON if the text begins with a brace, else HCL. As Consul does, it ignores
// words that it does not know. It returns a warning for each, since they may be typing errors.
//
// The error wraps [ErrInvalid] or [ErrTooLarge].
func Parse(text string) (rules *Rules, warnings []string, err error) {
	return parse(text, func(field) bool { return false })
}

// parseWithoutMaps reads rules as releases up to 0.11 do, which ignore the words map and map_prefix.
func parseWithoutMaps(text string) (*Rules, error) {
	rules, _, err := parse(text, func(f field) bool {
		return strings.TrimSuffix(strings.ToLower(f.name), prefixWord) == Map.String()
	})
	return rules, err
}

func parse(text string, skips func(field) bool) (rules *Rules, warnings []string, err error) {
	if len(text) > RulesMax {
		return nil, nil, fmt.Errorf("%w: the rules have %d bytes, at most %d are possible; split them into several policies", ErrTooLarge, len(text), RulesMax)
	}
	read := readHCL
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		read = readJSON
	}
	fields, err := read(text)
	if slices.ContainsFunc(fields, skips) {
		fields = slices.DeleteFunc(fields, skips)
		text = "\x01" + text // other rules need another digest
	}
	sum := sha256.Sum256([]byte(text))
	b := builder{rules: &Rules{digest: string(sum[:16])}}
	for i := 0; err == nil && i < len(fields); i++ {
		err = b.add(&fields[i])
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%w: Failed to parse ACL rules: %.300s", ErrInvalid, err.Error())
	}
	return b.rules, b.warnings, nil
}

// field is a name with a value, in HCL or JSON. A list counts as one field for each item.
type field struct {
	name   string
	text   string  // of a string
	fields []field // of an object
	kind   kind
}

type kind uint8

const (
	isOther kind = iota
	isText
	isObject
)

// builder makes rules of fields.
type builder struct {
	rules    *Rules
	warnings []string
}

// foreignWords are Consul's words for features that hearsay does not have.
var foreignWords = []string{"intentions", "mesh", "peering"}

func (b *builder) ignore(word string) {
	if !slices.Contains(foreignWords, word) {
		b.warn(fmt.Sprintf("%.64q is not a word of the rule language, and is ignored", word))
	}
}

func (b *builder) warn(warning string) {
	if !slices.Contains(b.warnings, warning) && len(b.warnings) < warningsMax {
		b.warnings = append(b.warnings, warning)
	}
}

// add adds the rules of a field at the top level.
func (b *builder) add(f *field) error {
	word, isPrefix := strings.CutSuffix(strings.ToLower(f.name), prefixWord)
	at := slices.Index(resourceNames[:], word)
	if at < 0 || isPrefix && !Resource(at).hasNames() {
		b.ignore(f.name)
		return nil
	}
	resource := Resource(at)
	if !resource.hasNames() {
		if b.rules.tables[resource].exact != nil { // as in Consul, the last of these rules counts
			b.warn(fmt.Sprintf("%s is set several times, and only the last value counts", word))
			b.rules.tables[resource] = table{}
		}
		if f.kind == isText && f.text == "" {
			return nil
		}
		level, err := levelOf(f, resource)
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		b.rules.add(resource, "", true, level)
		return nil
	}
	if f.kind != isObject {
		return errForm(f.name)
	}
	for i := range f.fields {
		rule := &f.fields[i]
		if rule.kind != isObject {
			return errForm(f.name)
		}
		level, err := b.policyOf(rule, resource)
		if err != nil {
			return fmt.Errorf("%s %.64q: %w", f.name, rule.name, err)
		}
		b.rules.add(resource, rule.name, isPrefix, level)
	}
	return nil
}

func errForm(word string) error { return fmt.Errorf(`want %s "NAME" { policy = "read" }`, word) }

// policyOf returns the level in the body of a rule.
func (b *builder) policyOf(rule *field, resource Resource) (level Level, err error) {
	for i := range rule.fields {
		if f := &rule.fields[i]; !strings.EqualFold(f.name, "policy") {
			b.ignore(f.name)
		} else if level, err = levelOf(f, resource); err != nil {
			return 0, err
		}
	}
	if level == 0 {
		return 0, errors.New("policy is missing")
	}
	return level, nil
}

func levelOf(f *field, resource Resource) (Level, error) {
	at := slices.Index(levelNames, strings.ToLower(f.text))
	if at <= 0 || Level(at) == List && resource != Key {
		return 0, fmt.Errorf(`want "read", "write" or "deny", not %.64q`, f.text)
	}
	return Level(at), nil
}

// stringOrLastComma matches a string, or a comma before a closing bracket, which Consul allows.
var stringOrLastComma = regexp.MustCompile(`("(?:[^"\\]|\\.)*")|,(\s*[\]}])`)

func readJSON(text string) ([]field, error) {
	text = stringOrLastComma.ReplaceAllString(text, "$1$2")
	if err := json.Unmarshal([]byte(text), new(json.RawMessage)); err != nil {
		return nil, err
	}
	top, err := jsonFields(json.NewDecoder(strings.NewReader(text)), "", 0)
	if err != nil {
		return nil, err
	}
	return top[0].fields, nil
}

// jsonFields reads the next value. Unlike a map, it keeps names that occur twice.
func jsonFields(d *json.Decoder, name string, depth int) (out []field, err error) {
	if depth > depthMax {
		return nil, errDeep
	}
	t, err := d.Token()
	if err != nil {
		return nil, err
	}
	open, nests := t.(json.Delim)
	if !nests {
		if text, is := t.(string); is {
			return []field{{name: name, text: text, kind: isText}}, nil
		}
		return []field{{name: name}}, nil
	}
	for d.More() {
		inner := name
		if open == '{' {
			if t, err = d.Token(); err != nil {
				return nil, err
			}
			inner, _ = t.(string)
		}
		fields, err := jsonFields(d, inner, depth+1)
		if err != nil {
			return nil, err
		}
		out = append(out, fields...)
	}
	if open == '{' {
		out = []field{{name: name, fields: out, kind: isObject}}
	}
	_, err = d.Token() // the closing bracket
	return out, err
}

func readHCL(text string) (fields []field, err error) {
	defer func() {
		if p := recover(); p != nil { // the library panics on some malformed strings
			err = fmt.Errorf("%v", p)
		}
	}()
	source := []byte(strings.ReplaceAll(text, "\r\n", "\n")) // as the parser does
	s := scanner.New(source)
	s.Error = func(hcltoken.Pos, string) {} // the parser reports them
	for t, depth := s.Scan(), 0; t.Type != hcltoken.EOF; t = s.Scan() {
		switch t.Type {
		case hcltoken.LBRACE, hcltoken.LBRACK:
			if depth++; depth > depthMax {
				return nil, errDeep
			}
		case hcltoken.RBRACE, hcltoken.RBRACK:
			depth = max(depth-1, 0)
		}
	}
	file, err := parser.Parse([]byte(text))
	if err != nil {
		return nil, err
	}
	items, _ := file.Node.(*ast.ObjectList)
	return hclItems(items), nil
}

func hclItems(list *ast.ObjectList) (out []field) {
	for _, item := range list.Items {
		var fields []field
		for i, key := range slices.Backward(item.Keys) { // key "a" { … } means key = { a = { … } }
			name := fmt.Sprint(key.Token.Value())
			if i == len(item.Keys)-1 {
				fields = hclFields(name, item.Val)
			} else {
				fields = []field{{name: name, fields: fields, kind: isObject}}
			}
		}
		out = append(out, fields...)
	}
	return out
}

func hclFields(name string, node ast.Node) (out []field) {
	switch n := node.(type) {
	case *ast.ObjectType:
		return []field{{name: name, fields: hclItems(n.List), kind: isObject}}
	case *ast.ListType:
		for _, item := range n.List {
			out = append(out, hclFields(name, item)...)
		}
		return out
	case *ast.LiteralType:
		if n.Token.Type == hcltoken.STRING {
			return []field{{name: name, text: fmt.Sprint(n.Token.Value()), kind: isText}}
		}
	}
	return []field{{name: name}}
}
