module github.com/hearsay-gossip/hearsay/discover/grpcdiscover

go 1.26.0

require (
	github.com/hearsay-gossip/hearsay v0.0.0-20261226061508-2746b2adf366
	google.golang.org/grpc v1.63.2
)

require (
	golang.org/x/net v0.39.0 // indirect
	golang.org/x/sys v0.47.0 // indirect
	golang.org/x/text v0.24.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20240227224415-6ceb2ff114de // indirect
	google.golang.org/protobuf v1.36.5 // indirect
)
