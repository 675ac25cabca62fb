package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// ValidateFiles returns what is wrong with the key, the tokens, the certificates, the paths and the ports that a
// configuration names. It writes nothing, and does not open the data directory.
func ValidateFiles(c Config) error {
	c, err := c.filled()
	if err != nil {
		return err
	}
	_, ring := c.ring()
	_, certificates := c.certificates()
	_, password := c.etcdPassword()
	errs := []error{ring, certificates, password}
	for _, file := range []string{c.TokenFile, c.ACLDefaultTokenFile, c.ACLSecretsKeyFile} {
		_, err := tokenIn(file)
		errs = append(errs, err)
	}
	if info, err := os.Stat(c.DataDir); c.DataDir != "" && (err == nil && !info.IsDir() || err != nil && !errors.Is(err, fs.ErrNotExist)) {
		errs = append(errs, fmt.Errorf("data %q cannot be used as a directory", c.DataDir))
	}
	if c.AuditLog != "" && c.AuditLog != AuditToLog && c.AuditLog != NoAudit {
		errs = append(errs, hasDirectory("audit-log", c.AuditLog))
	}
	for _, addr := range plaintext.List(c.HTTP) {
		if path, is := strings.CutPrefix(addr, "unix://"); is {
			errs = append(errs, hasDirectory("http", path))
		} else {
			errs = append(errs, hasPort("http", addr[strings.LastIndexByte(addr, '/')+1:]))
		}
	}
	return errors.Join(append(errs, hasPort("dns", c.DNS))...)
}

func hasDirectory(setting, file string) error {
	if _, err := os.Stat(filepath.Dir(file)); err != nil {
		return fmt.Errorf("%s %q: %w", setting, file, err)
	}
	return nil
}

// hasPort refuses a port on which nobody can listen. [Config.Validate] checks the rest of an address.
func hasPort(setting, addr string) error {
	if _, port, err := net.SplitHostPort(addr); err == nil {
		if _, err := net.LookupPort("tcp", port); err != nil {
			return fmt.Errorf("%s %q: %w", setting, addr, err)
		}
	}
	return nil
}
