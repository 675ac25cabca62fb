package main

import (
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
	"github.com/hearsay-gossip/hearsay/seal"
)

type initCmd struct {
	Dir  string `required:"" placeholder:"DIR" env:"HEARSAY_SECRET" help:"Directory for ring.key. It is created if it does not exist, readable only by you."`
	Data string `xor:"kind" placeholder:"DIR" help:"Write a ring.key for the cluster whose data is in this directory, for when all copies of the file are lost."`
	FIPS bool   `name:"fips" xor:"kind" help:"Make a key for nodes that run under GODEBUG=fips140=only. Older releases cannot read it."`
	JSON bool   `name:"json" help:"Print JSON."`
}

func (c *initCmd) Run(t *terminal) error {
	mint := agent.Init
	if c.FIPS {
		mint = func(dir string) (seal.ClusterID, error) { return agent.InitSuite(dir, seal.AES256GCMRandom) }
	}
	if c.Data != "" {
		mint = func(dir string) (seal.ClusterID, error) { return agent.InitFor(dir, c.Data) }
	}
	cluster, err := mint(c.Dir)
	if err != nil {
		return err
	}
	file := filepath.Join(c.Dir, seal.RingFile)
	if c.JSON {
		return printJSON(t.stdout, map[string]string{"cluster": cluster.String(), "file": file})
	}
	return t.printf("cluster %s\nring key in %s\n"+
		"Copy that file to the other hosts over a secure channel, then run on each: %s\n",
		cluster, escape(file), cmdline.Agent{}.Command("agent", "--secret", c.Dir))
}
