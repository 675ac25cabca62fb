// Package freshness keeps the evidence that a node lacks nothing that its peers have.
package freshness
