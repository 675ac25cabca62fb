package federation

import (
	"crypto/x509"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

// trialLifetime is long enough for a trial, and too short to forget that it was one.
const trialLifetime = 90 * 24 * time.Hour

// WriteTrialCertificates makes a CA and a certificate for the gateways of each datacenter, and returns
// the files. It replaces no file, and does not keep the key of the CA.
func WriteTrialCertificates(dir string, datacenters []string, now time.Time) (paths []string, err error) {
	files, err := trialFiles(datacenters, now)
	if err != nil {
		return nil, err
	}
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); err == nil {
			return nil, fmt.Errorf("%s: %w; choose another directory", path, fs.ErrExist)
		}
		paths = append(paths, path)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	for i, name := range names {
		if err := os.WriteFile(paths[i], files[name], 0o600); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

func trialFiles(datacenters []string, now time.Time) (map[string][]byte, error) {
	end := now.Add(trialLifetime)
	ca, err := tlsfiles.NewCA("hearsay trial CA", now, end)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{"ca.pem": ca.Cert}
	for _, name := range datacenters {
		name = strings.ToLower(name)
		if err := CheckName(name); err != nil {
			return nil, fmt.Errorf("datacenter %q: %w", name, err)
		}
		if files[name+".pem"] != nil || files[name+"-key.pem"] != nil {
			return nil, fmt.Errorf("datacenter %q: its files would have the names of others", name)
		}
		pair, err := ca.Issue([]string{CertificateName(name)}, now, end, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
		if err != nil {
			return nil, err
		}
		files[name+".pem"], files[name+"-key.pem"] = pair.Cert, pair.Key
	}
	return files, nil
}
