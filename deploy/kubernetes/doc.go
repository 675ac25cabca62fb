// Package kubernetes holds the chart of hearsay, and the plain manifests that it renders:
// agents.yaml with an agent on each node, cluster.yaml with a cluster of its own. Its tests
// install the chart with Helm on a real API server. Inside the command kubelab they also
// follow docs/kubernetes.md on a whole cluster. That cluster has no cloud provider: its nodes are
// namespaces of one machine, its volumes are local directories, and discover is a stub.
package kubernetes
