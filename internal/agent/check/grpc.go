package check

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// The health protocol of gRPC is one call, which takes a service name and returns a status number.
// This file implements it with the HTTP/2 client of the standard library. If this module required
// the gRPC module, programs that import hearsay could not use an older version of gRPC.

const (
	healthPath = "/grpc.health.v1.Health/Check"
	// answerMax is far above what the answer needs.
	answerMax = 4096
)

// The numbers of grpc.health.v1.HealthCheckResponse.ServingStatus.
var servingNames = []string{"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"}

const serving = 1

// askGRPC passes if the server says that it serves the service whose name follows the address, or,
// without a name, that it serves at all.
func (r *Runner) askGRPC(ctx context.Context, d *catalog.Definition) result {
	address, service, _ := strings.Cut(d.GRPC, "/")
	status, err := r.callHealth(ctx, d, address, service)
	switch {
	case err != nil:
		return critical("gRPC %s: %v", d.GRPC, plainly(err))
	case status != serving:
		name := fmt.Sprint(status)
		if status < uint64(len(servingNames)) {
			name = servingNames[status]
		}
		return critical("gRPC %s: %s", d.GRPC, name)
	}
	return passing("gRPC %s: SERVING", d.GRPC)
}

func (r *Runner) callHealth(ctx context.Context, d *catalog.Definition, address, service string) (uint64, error) {
	transport := r.tlsDialer(d).Transport(&http.Transport{Protocols: new(http.Protocols), DisableKeepAlives: true}, "h2")
	to := url.URL{Scheme: "http", Host: address, Path: healthPath}
	if d.GRPCUseTLS {
		to.Scheme = "https"
		transport.Protocols.SetHTTP2(true)
	} else {
		transport.Protocols.SetUnencryptedHTTP2(true)
	}
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(healthRequest(service)))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", "application/grpc")
	req.Header.Set("TE", "trailers")
	req.Header.Set("User-Agent", userAgent)
	answer, err := transport.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, answerMax))
	if err != nil {
		return 0, err
	}
	if answer.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("not a gRPC server: HTTP status %s", answer.Status)
	}
	code, message := answer.Trailer.Get("Grpc-Status"), answer.Trailer.Get("Grpc-Message")
	if code == "" { // an answer without a body has them in its header
		code, message = answer.Header.Get("Grpc-Status"), answer.Header.Get("Grpc-Message")
	}
	if code != "0" {
		if plain, err := url.PathUnescape(message); err == nil {
			message = plain
		}
		return 0, fmt.Errorf("status %s: %s", code, message)
	}
	return healthStatus(body)
}

// healthRequest returns a message with one field, the name of the service, in the frame of
// gRPC: a byte for compression and the length.
func healthRequest(service string) []byte {
	var message []byte
	if service != "" {
		message = append(binary.AppendUvarint([]byte{1<<3 | 2}, uint64(len(service))), service...)
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}

var errAnswer = errors.New("malformed answer")

// healthStatus returns the status in an answer. Protobuf omits a field that is 0, so an empty
// message means 0.
func healthStatus(body []byte) (uint64, error) {
	if len(body) < 5 || body[0] != 0 || int(binary.BigEndian.Uint32(body[1:])) != len(body)-5 {
		return 0, errAnswer
	}
	message := body[5:]
	if len(message) == 0 {
		return 0, nil
	}
	status, n := binary.Uvarint(message[1:])
	if message[0] != 1<<3 || n <= 0 {
		return 0, errAnswer
	}
	return status, nil
}
