package agent

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

func TestToolsReachAnAgentByASocket(t *testing.T) {
	path := ports.Socket(t)
	abandoned, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	abandoned.(*net.UnixListener).SetUnlinkOnClose(false)
	abandoned.Close() // leaves the file behind, like a killed process
	cfg := config("a", secret(t))
	cfg.HTTP, cfg.HTTPSocketMode = "unix://"+path+",127.0.0.1:0", 0o660
	a := start(t, cfg)
	a.Catalog().WaitSynced(t.Context()) // until then it answers no reads of services
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("the socket is %v, %v", info, err)
	}
	if got, want := a.HTTPAddrs(), "unix://"+path+","+a.HTTPAddr().String(); got != want {
		t.Errorf("addresses are %s, want %s", got, want)
	}
	for _, addr := range []string{"unix://" + path, a.HTTPAddrs(), a.HTTPAddr().String()} {
		c, err := client.New(addr, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.CloseIdle()
		if err := c.Register(t.Context(), api.ServiceRegistration{Name: "web"}); err != nil {
			t.Errorf("%s: %v", addr, err)
		}
		if found, err := c.Instances(t.Context(), "web"); err != nil || len(found) != 1 {
			t.Errorf("%s: %v, %v", addr, found, err)
		}
	}
	second := config("b", cfg.SecretDir)
	second.HTTP = "unix://" + path
	if _, err := Start(t.Context(), second); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a second agent: %v", err)
	}
	stop(t, a)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the socket is still there: %v", err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(t.Context(), second); err == nil || !strings.Contains(err.Error(), "not a socket") {
		t.Errorf("listening at the path of a regular file: %v", err)
	}
	second.HTTP = "unix://" + filepath.Join(t.TempDir(), strings.Repeat("x", 120))
	if _, err := Start(t.Context(), second); err == nil || !strings.Contains(err.Error(), "too long") {
		t.Errorf("a long path: %v", err)
	}
}

func TestBadAddressesForHTTP(t *testing.T) {
	for _, addr := range []string{",", "unix://", "127.0.0.1", "127.0.0.1:1,x"} {
		cfg := config("a", "secret")
		cfg.HTTP = addr
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "http") {
			t.Errorf("%s: %v", addr, err)
		}
	}
}
