// Package kubernetes holds the chart of hearsay, and the plain manifests that it renders:
// agents.yaml with an agent on each node, cluster.yaml with a cluster of its own. Its tests
// install the chart with Helm on a real API server. Inside the command kubelab they also
// follow docs/kubernetes.md on a whole cluster.
package kubernetes
