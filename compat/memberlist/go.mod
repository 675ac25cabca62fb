// The exported API of memberlist on top of hearsay.
module github.com/hearsay-gossip/hearsay/compat/memberlist

go 1.27.0

require (
	github.com/hashicorp/go-metrics v0.6.1 // later releases lack the package compat, which many programs for memberlist import
	github.com/hearsay-gossip/hearsay v0.0.0-20270105183940-d72e168d6af1
)

require (
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/golang-lru v0.5.0 // indirect
	golang.org/x/net v0.65.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/text v0.45.0 // indirect
)
