package main

type mapCmd struct {
	Status mapStatusCmd `cmd:"" help:"Show the members, the load and the problems of sharded maps."`
	Locate mapLocateCmd `cmd:"" help:"Show which members should have a key."`
	mapKeyCmds
	Remove mapRemoveCmd `cmd:"" help:"Delete the files of a map at the agents that no longer hold it."`
}
