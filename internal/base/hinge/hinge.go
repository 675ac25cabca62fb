// Package hinge lets a public package offer functions to the rest of this module that are no part of its API.
//
// The package makes them methods of an unexported empty type, and embeds a [To] in one of its exported types, under
// an unexported name:
//
//	type inside struct{}
//
//	func (inside) Reset(n *Node) { … }
//
//	type hinged = hinge.To[inside]
//
//	type Node struct {
//		hinged
//		…
//	}
//
// Another package then calls hinge.Open(node).Reset(node). The compiler checks that call, and nothing is registered at
// run time. Programs outside the module cannot make it, since they cannot import this package.
package hinge

// To leads from the type that embeds it to T. As the first field it takes no memory.
type To[T ~struct{}] struct{}

func (To[T]) inside() T { return T{} }

// Open returns what the hinge in a value leads to. Only the type of the value matters, so it may be a nil pointer.
func Open[T ~struct{}](interface{ inside() T }) T { return T{} }
