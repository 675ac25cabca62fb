apiVersion: v2
name: hearsay
description: Agents of a gossip cluster, one on each node of Kubernetes or a set of their own
type: application
version: 0.13.0
home: https://github.com/hearsay-gossip/hearsay
sources: [https://github.com/hearsay-gossip/hearsay]
kubeVersion: ">=1.26.0-0"
