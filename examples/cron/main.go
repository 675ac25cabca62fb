// Command cron is a distributed scheduler. The jobs are in the KV store, and a hash ring divides them among the members.
// The command reads lines from standard input: "JOB PERIOD", such as "backup 10s", schedules a job, and "JOB" alone asks the
// job's owner to run it now. To run a job, a node prints its name.
//
//	hearsay init --dir secret
//	go run ./examples/cron -name a -bind 127.0.0.1:7001
//	go run ./examples/cron -name b -bind 127.0.0.1:7002 -join 127.0.0.1:7001
//
// A job runs once in each period while the cluster is stable. Gossip cannot make the members agree on one owner, so a job
// can run twice or not at all until a crash is detected. During a partition, a job runs on each side.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/rotation"
)

func main() {
	cfg := hearsay.LAN()
	flag.StringVar(&cfg.Name, "name", "a", "unique name of this node")
	flag.StringVar(&cfg.Bind, "bind", "127.0.0.1:7001", "address of this node")
	join := flag.String("join", "", "addresses of other nodes, separated by spaces")
	keyDir := flag.String("secret", "secret", "directory of the cluster's key")
	flag.Parse()
	cfg.Seeds, cfg.DataDir = strings.Fields(*join), "data-"+cfg.Name
	if err := serve(cfg, *keyDir); err != nil {
		log.Fatal(err)
	}
}

func serve(cfg hearsay.Config, keyDir string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, _, err := rotation.StartNode(ctx, cfg, keyDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Shutdown(ctx)) }()
	if err := node.WaitReady(ctx); err != nil {
		return err
	}
	cron, err := NewCron(ctx, node, func(job string, due time.Time) { fmt.Println(due.Format(time.TimeOnly), job) })
	if err != nil {
		return err
	}
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			obey(ctx, cron, lines.Text())
		}
	}()
	select {
	case <-ctx.Done():
	case <-node.Done():
	}
	return node.Err()
}

func obey(ctx context.Context, cron *Cron, line string) {
	job, text, hasPeriod := strings.Cut(strings.TrimSpace(line), " ")
	if !hasPeriod {
		cron.RunNow(ctx, job, func(name []byte, err error) { report(fmt.Sprintf("%s ran on %s", job, name), err) })
		return
	}
	period, err := time.ParseDuration(strings.TrimSpace(text))
	if err == nil {
		err = cron.Add(ctx, job, period)
	}
	report(job+" is scheduled", err)
}

func report(success string, err error) {
	if err != nil {
		fmt.Println(err)
	} else {
		fmt.Println(success)
	}
}
