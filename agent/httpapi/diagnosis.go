package httpapi

import (
	"context"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// diagnosisKey marks the context of a request that has shown the secret of [Config].Proof.
type diagnosisKey struct{}

// diagnosisAccessor stands for such a request in the audit log.
const diagnosisAccessor = "diagnosis"

func diagnoses(r *http.Request) bool { return r.Context().Value(diagnosisKey{}) != nil }

// admitDiagnosis lets a client on this host prove that it can read the data directory; see
// [api.DiagnosisHeader]. The header is ignored where it would make no difference.
func (s *Server) admitDiagnosis(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch proof := r.Header.Get(api.DiagnosisHeader); {
		case proof == "" || !s.acceptsProof(r):
			next.ServeHTTP(w, r)
		case s.diagnosis.matches(proof):
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), diagnosisKey{}, true)))
		default:
			w.Header().Set(api.DiagnosisHeader, s.cfg.Proof.File)
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
}

// acceptsProof reports whether a request is for diagnosis, and may lack a right without the proof.
func (s *Server) acceptsProof(r *http.Request) bool {
	if !s.diagnosis.isSet() || !sameHost(r) || !s.hostAllowed(r) || s.otherDatacenter(r) != "" {
		return false
	}
	if s.cfg.Tokens == nil && s.authorizeOne(r) == nil {
		return false
	}
	e, _, _ := s.table.find(r.Method, r.URL.Path)
	if e == nil {
		_, pattern := s.mux.Handler(r)
		e = s.patterns[pattern]
	}
	if e == nil {
		return false
	}
	showsCatalog := e.from.published && isRead(r)
	return e.from.diagnostic || showsCatalog
}
