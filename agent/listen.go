package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"

	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

const (
	// unixScheme begins the address of a socket in the file system.
	unixScheme = "unix://"
	// DefaultSocketMode lets nobody but the user of the agent connect to its sockets.
	DefaultSocketMode fs.FileMode = 0o600
)

// listeners are the sockets of the HTTP interface.
type listeners []net.Listener

// listen opens all addresses of a setting, which are separated by commas or spaces.
func listen(ctx context.Context, setting string, mode fs.FileMode) (all listeners, err error) {
	for _, addr := range plaintext.List(setting) {
		var l net.Listener
		if path, isSocket := strings.CutPrefix(addr, unixScheme); isSocket {
			l, err = listenUnix(ctx, path, mode)
		} else {
			l, err = new(net.ListenConfig).Listen(ctx, "tcp", addr)
		}
		if err != nil {
			return nil, errors.Join(explainBind("http", addr, err), all.Close())
		}
		all = append(all, l)
	}
	return all, nil
}

// listenUnix opens a socket in the file system. It replaces a socket that an earlier process has
// left behind.
func listenUnix(ctx context.Context, path string, mode fs.FileMode) (net.Listener, error) {
	if err := removeStale(ctx, path); err != nil {
		return nil, err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if errors.Is(err, syscall.EINVAL) {
		return nil, fmt.Errorf("%w: the path may be too long; 100 bytes always fit", err)
	}
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// removeStale removes a socket that nobody listens to. Other files are never removed.
func removeStale(ctx context.Context, path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return errors.New("a file with this name exists, and is not a socket")
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
	switch {
	case err == nil:
		return errors.Join(syscall.EADDRINUSE, conn.Close())
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return err
}

// Close closes all, and removes the files of sockets.
func (ls listeners) Close() error {
	var errs []error
	for _, l := range ls {
		errs = append(errs, l.Close())
	}
	return errors.Join(errs...)
}

// tcp returns the first TCP address, or the zero value.
func (ls listeners) tcp() netip.AddrPort {
	for _, l := range ls {
		if addr, ok := l.Addr().(*net.TCPAddr); ok {
			return addr.AddrPort()
		}
	}
	return netip.AddrPort{}
}

// exposed returns the addresses that other hosts can reach.
func (ls listeners) exposed() (all []netip.AddrPort) {
	for _, l := range ls {
		if addr, ok := l.Addr().(*net.TCPAddr); ok && !addr.IP.IsLoopback() {
			all = append(all, addr.AddrPort())
		}
	}
	return all
}

// String returns the addresses as the setting has them.
func (ls listeners) String() string {
	var all []string
	for _, l := range ls {
		addr := l.Addr().String()
		if l.Addr().Network() == "unix" {
			addr = unixScheme + addr
		}
		all = append(all, addr)
	}
	return strings.Join(all, ",")
}

// validateHTTP returns what is wrong with the addresses for HTTP.
func (c *Config) validateHTTP() error {
	var errs []error
	all := plaintext.List(c.HTTP)
	if len(all) == 0 {
		errs = append(errs, fmt.Errorf("http %q: want an address", c.HTTP))
	}
	for _, addr := range all {
		if path, isSocket := strings.CutPrefix(addr, unixScheme); isSocket {
			if path == "" {
				errs = append(errs, fmt.Errorf("http %q: want %s and a path", addr, unixScheme))
			}
			continue
		}
		if _, _, err := net.SplitHostPort(addr); err != nil {
			errs = append(errs, fmt.Errorf("http %q: want host:port, or %s and a path: %w", addr, unixScheme, err))
		}
		if c.Security == Dev {
			errs = append(errs, loopbackOnly("http", addr))
		}
	}
	if c.HTTPSocketMode&^fs.ModePerm != 0 {
		errs = append(errs, fmt.Errorf("http-socket-mode %v: want permissions, such as 0660", c.HTTPSocketMode))
	}
	return errors.Join(errs...)
}
