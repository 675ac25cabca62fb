package httpapi

import (
	"net/http"
	"reflect"
	"slices"
	"strconv"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Clients of maps branch on statuses and headers, so the OpenAPI document has those for the endpoints of their keys.

var conditionalHeaders = []object{
	{"name": "If-Match", "in": "header", "schema": object{"type": "string"}, "description": "The key must have one of these ETags, or exist if this is *"},
	{"name": "If-None-Match", "in": "header", "schema": object{"type": "string"}, "description": "The key must have none of these ETags, or be missing if this is *"},
}

var (
	etagHeader   = object{"schema": object{"type": "string"}, "description": "The version of the key, which is the same at all agents"}
	valueHeaders = object{
		"ETag":               etagHeader,
		api.ExpiresHeader:    object{"schema": object{"type": "string", "format": "date-time"}, "description": "When the value expires, if it does"},
		api.ConcurrentHeader: object{"schema": object{"type": "integer"}, "description": "The number of concurrent values, if there are several"},
	}
)

// mapStatuses say what the refusals of maps mean.
var mapStatuses = map[int]string{
	http.StatusBadRequest:            "The key, a parameter, a header, a line of the batch or the backup is malformed",
	http.StatusForbidden:             "The token lacks the right, or a program has not exposed the map",
	http.StatusNotFound:              "The key does not exist",
	http.StatusRequestTimeout:        "The body has stalled",
	http.StatusConflict:              "The value is no decimal integer of 64 bits, or the sum would be none",
	http.StatusPreconditionFailed:    "If-Match or If-None-Match does not hold",
	http.StatusRequestEntityTooLarge: "The value is too large",
	http.StatusUnsupportedMediaType:  "The agent cannot decode the Content-Encoding",
	http.StatusServiceUnavailable:    "The keys are unavailable, or the agent is too busy or knows no such map. With uncertain, a write may have taken effect",
	http.StatusInsufficientStorage:   "A member of the map is full",
}

func takesConditions(e *endpoint) bool { return e.path == mapKeyPath && e.method != http.MethodPost }

// mapBatchContent describes the body of a batch of writes.
func mapBatchContent(schemas schemas) object {
	entry := schemas.of(reflect.TypeFor[api.MapEntry]())
	return object{jsonLines: object{"schema": entry}, "application/json": object{"schema": object{"type": "array", "items": entry}}}
}

// describeMapResponses completes the responses of an endpoint, if that serves keys of maps.
func describeMapResponses(e *endpoint, responses object, schemas schemas) {
	if !slices.Contains([]string{mapKeyPath, mapKeysPath, mapBackupPath, mapRestorePath}, e.path) {
		return
	}
	refusals := []int{http.StatusBadRequest, http.StatusForbidden, http.StatusServiceUnavailable}
	if takesConditions(e) {
		refusals = append(refusals, http.StatusPreconditionFailed)
	}
	if e.method == http.MethodPut {
		refusals = append(refusals, http.StatusRequestTimeout, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType)
	}
	if e.method != http.MethodGet || e.path == mapKeysPath { // a watch needs memory, too
		refusals = append(refusals, http.StatusInsufficientStorage)
	}
	entry := schemas.of(reflect.TypeFor[api.MapEntry]())
	good, _ := responses["200"].(object)
	switch e.method + " " + e.path {
	case "GET " + mapKeyPath:
		content := binaryContent()
		content["application/json"] = object{"schema": object{"type": "array", "items": entry}}
		good["description"], good["content"], good["headers"] = "The value, or with all its concurrent values in JSON", content, valueHeaders
		responses["304"] = object{"description": "The key has an ETag in If-None-Match, also at the end of the wait", "headers": valueHeaders}
		refusals = append(refusals, http.StatusNotFound)
	case "PUT " + mapKeyPath:
		good["headers"] = object{"ETag": etagHeader}
	case "POST " + mapKeyPath:
		good["description"], good["content"] = "The sum", object{"text/plain": object{"schema": object{"type": "integer", "format": "int64"}}}
		refusals = append(refusals, http.StatusConflict)
	case "GET " + mapKeysPath:
		end, change := schemas.of(reflect.TypeFor[api.MapListEnd]()), schemas.of(reflect.TypeFor[api.MapChange]())
		line := object{"anyOf": []object{entry, end, change, schemas.of(reflect.TypeFor[api.Problem]())}}
		good["content"] = object{jsonLines: object{"schema": line}}
	case "GET " + mapBackupPath:
		good["content"] = binaryContent()
	}
	problem := object{"application/json": object{"schema": schemas.of(reflect.TypeFor[api.Problem]())}}
	for _, status := range refusals {
		responses[strconv.Itoa(status)] = object{"description": mapStatuses[status], "content": problem}
	}
}
