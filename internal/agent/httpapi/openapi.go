package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// document describes all endpoints in the form of OpenAPI 3.1.
func (s *Server) document(w http.ResponseWriter, _ *http.Request) error {
	write(w, http.StatusOK, "application/json", s.openAPI())
	return nil
}

type object = map[string]any

// anyBytes stands for a body that is taken as it is.
var anyBytes rawBody

type rawBody struct{}

var pathNames = regexp.MustCompile(`\{([^}]*)\}`)

// describe returns the document for endpoints.
func describe(all []endpoint) []byte {
	schemas := make(schemas)
	paths := make(map[string]object)
	for i := range all {
		e := &all[i]
		if paths[e.path] == nil {
			paths[e.path] = object{}
		}
		paths[e.path][strings.ToLower(e.method)] = operation(e, schemas)
	}
	text, _ := json.MarshalIndent(object{ // all types of package api can be encoded
		"openapi": "3.1.0",
		"info":    object{"title": "hearsay agent", "version": "1", "license": object{"name": "Apache-2.0"}},
		"servers": []object{{"url": "/"}},
		"paths":   paths,
		// Whether a request needs a token depends on the settings of the agent.
		"security": []object{{"bearer": []string{}}, {"consulToken": []string{}}, {}},
		"components": object{"schemas": map[string]object(schemas), "securitySchemes": object{
			"bearer":      object{"type": "http", "scheme": "bearer"},
			"consulToken": object{"type": "apiKey", "in": "header", "name": api.TokenHeader},
		}},
	}, "", "  ")
	return text
}

func operation(e *endpoint, schemas schemas) object {
	parameters := []object{}
	for _, name := range pathNames.FindAllStringSubmatch(e.path, -1) {
		parameters = append(parameters, object{"name": name[1], "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for name := range strings.FieldsSeq(e.params) {
		parameters = append(parameters, object{"name": name, "in": "query", "schema": object{"type": "string"}, "allowEmptyValue": true})
	}
	good := object{"description": "success"}
	if e.answer != nil {
		good["content"] = object{"application/json": object{"schema": schemas.of(reflect.TypeOf(e.answer))}}
	}
	responses := object{
		"200": good, "default": object{"description": "An error. For Consul's endpoints it is one line of text, otherwise an object with error and reason"},
	}
	if takesConditions(e) {
		parameters = append(parameters, conditionalHeaders...)
	}
	describeMapResponses(e, responses, schemas)
	out := object{"summary": e.about, "x-permission": e.needs.about, "parameters": parameters, "responses": responses}
	if e.method == http.MethodPut && e.path == mapKeysPath {
		out["requestBody"] = object{"content": mapBatchContent(schemas)}
	} else if _, raw := e.body.(rawBody); raw {
		out["requestBody"] = object{"content": binaryContent()}
	} else if e.body != nil {
		out["requestBody"] = object{"required": true, "content": object{"application/json": object{"schema": schemas.of(reflect.TypeOf(e.body))}}}
	}
	return out
}

// binaryContent describes a body of any bytes.
func binaryContent() object {
	return object{"application/octet-stream": object{"schema": object{"type": "string", "format": "binary"}}}
}

// schemas describe named types.
type schemas map[string]object

// of returns the schema of a type as encoding/json writes it.
func (s schemas) of(t reflect.Type) object {
	switch t {
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case reflect.TypeFor[api.Bytes]():
		return object{}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return object{"anyOf": []object{s.of(t.Elem()), {"type": "null"}}}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return object{"type": []string{"string", "null"}, "contentEncoding": "base64"}
		}
		return object{"type": "array", "items": s.of(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem())}
	case reflect.Struct:
		return s.ofStruct(t)
	case reflect.Interface:
		return object{}
	}
	return object{"type": "integer"}
}

// ofStruct returns a reference if the type has a name.
func (s schemas) ofStruct(t reflect.Type) object {
	name, properties := t.Name(), object{}
	schema, ref := object{"type": "object", "properties": properties}, object{"$ref": "#/components/schemas/" + name}
	switch {
	case s[name] != nil:
		return ref
	case name != "":
		s[name] = schema // before its fields, since a type may hold itself
	}
	for field := range t.Fields() {
		label, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if label != "-" {
			properties[cmp.Or(label, field.Name)] = s.of(field.Type)
		}
	}
	if name == "" {
		return schema
	}
	return ref
}
