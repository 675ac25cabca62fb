package httpapi

import (
	"net/http"
	"strings"
	"testing"
)

// BenchmarkImport writes 100,000 new keys over HTTP.
func BenchmarkImport(b *testing.B) {
	const count = 100_000
	backup := entries(0, count)
	for b.Loop() {
		b.StopTimer()
		_, url := writer(b)
		b.StartTimer()
		if status, text := importInto(b, url, strings.NewReader(backup)); status != http.StatusOK {
			b.Fatal(text)
		}
	}
	b.ReportMetric(float64(count*b.N)/b.Elapsed().Seconds(), "keys/s")
}
