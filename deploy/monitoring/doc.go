// Package monitoring holds the alert rules for Prometheus and the dashboard for Grafana. Its test plays faults
// with promtool. Package test/e2e/clients evaluates both on the metrics of real agents.
//
// Edit alerts.in.yml, from which a test generates alerts.yml.
package monitoring
