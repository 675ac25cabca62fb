//go:build e2e && linux

package locks

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// nobody is the user and the group of PostgreSQL, which refuses to run as root.
const nobody = 65534

// patroniConfig takes the host's address, a directory for its files, and the directory of PostgreSQL's programs.
const patroniConfig = `
scope: pg
name: pg-%[1]s
consul: {host: "127.0.0.1:8500", register_service: true, service_check_interval: 1s}
restapi: {listen: "%[1]s:8008", connect_address: "%[1]s:8008"}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 30, loop_wait: 3, retry_timeout: 10}
  initdb: [no-sync]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: %[1]s:5432
  data_dir: %[2]s/data
  pgpass: %[2]s/pgpass
  bin_dir: %[3]s
  parameters: {unix_socket_directories: "", fsync: "off", dynamic_shared_memory_type: mmap}
  pg_hba: [host all all all trust, host replication all all trust]
  basebackup: [no-sync, checkpoint: fast]
  authentication:
    superuser: {username: postgres}
    replication: {username: replica, password: replica}
`

func TestPatroniFailsOverWithoutTwoPrimaries(t *testing.T) {
	dir, err := os.MkdirTemp("", "patroni") // another user cannot enter t.TempDir
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) }) // after the lab has ended PostgreSQL
	must(t, os.Chmod(dir, 0o755))
	c := startCluster(t, "service/pg/")
	observer := c.agents[2]

	first := startPatroni(t, c.agents[0], dir)
	first.awaitName(observer, "primary")
	must(t, first.query("create table marks as select 'before' as mark", ""))
	second := startPatroni(t, c.agents[1], dir)
	await(t, "replication", func() error { return second.query("select mark from marks", "before") })
	second.awaitName(observer, "replica")

	repair := c.partition(first.server)
	await(t, "the promotion of the replica", func() error { return second.query("insert into marks values ('after')", "") })
	if first.query("insert into marks values ('split brain')", "") == nil {
		t.Fatal("both databases accept writes")
	}
	await(t, "the demotion of the old primary", func() error { return first.query("select pg_is_in_recovery()", "t") })
	second.awaitName(observer, "primary")
	must(t, second.query("select mark from marks order by mark", "after\nbefore"))

	repair()
	second.awaitName(first.server, "primary")
	first.awaitName(observer, "replica")
}

// database is a PostgreSQL that Patroni manages through the agent on its host.
type database struct {
	*server
	t   *testing.T
	bin string
}

func startPatroni(t *testing.T, host *server, parent string) database {
	servers, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if err != nil || len(servers) == 0 {
		t.Fatal("Debian's package postgresql is not installed")
	}
	db := database{host, t, filepath.Dir(slices.Max(servers))}
	dir := filepath.Join(parent, host.Addr().String())
	config := filepath.Join(dir, "patroni.yml")
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.WriteFile(config, fmt.Appendf(nil, patroniConfig, host.Addr(), dir, db.bin), 0o600))
	must(t, os.Chown(dir, nobody, nobody))
	must(t, os.Chown(config, nobody, nobody))
	// A PID namespace ends PostgreSQL together with Patroni, and an IPC namespace frees its shared memory.
	cmd := host.Command(t.Context(), "unshare", "--pid", "--ipc", "--mount-proc", "--kill-child",
		"setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), "--clear-groups", "--pdeathsig=keep", "patroni", config)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8"}
	launch.ForTest(t, cmd)
	return db
}

// query runs a statement, and compares the rows that it returns.
func (db database) query(statement, want string) error {
	out, err := db.Command(db.t.Context(), filepath.Join(db.bin, "psql"), "-h", "127.0.0.1", "-U", "postgres", "-XAtqc", statement).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", statement, err, out)
	}
	if got := strings.TrimSpace(string(out)); got != want {
		return fmt.Errorf("%s: got %q, want %q", statement, got, want)
	}
	return nil
}

// awaitName waits until an agent's DNS names this database, and no other, for a role.
func (db database) awaitName(agent *server, role string) {
	db.t.Helper()
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return agent.DialContext(ctx, network, "127.0.0.1:8600")
	}}
	await(db.t, "the DNS name of the "+role, func() error {
		got, err := resolver.LookupHost(db.t.Context(), role+".pg.service.consul.")
		if err == nil && !slices.Equal(got, []string{db.Addr().String()}) {
			return fmt.Errorf("got %v, want %v", got, db.Addr())
		}
		return err
	})
}
