package tlsfiles

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/secretfile"

	"github.com/hearsay-gossip/hearsay/internal/base/hang"
)

const (
	// fileMax bounds a file in bytes. The bundle of all public CAs has a fifth of it.
	fileMax = 1 << 20
	// lookEvery is the least time between two reads of the files.
	lookEvery = time.Second
)

// File is a file, with the setting that names it in messages.
type File struct{ Setting, Path string }

func (f File) fail(err error) error { return fmt.Errorf("%s %q: %w", f.Setting, f.Path, err) }

// Config names the files of one end of connections. Each path may be empty.
type Config struct {
	// Cert has the own certificate, with those of intermediate CAs. Key has its private key; without
	// a path, that is in Cert as well.
	Cert, Key File
	// CA has the certificates by which the other end is verified.
	CA File
	// SystemCAs makes a client trust the CAs of the system besides those in CA. Without a path in
	// CA it always does.
	SystemCAs bool
	// Accept returns why the own certificate cannot be used, or nil. It may be nil.
	Accept func(*x509.Certificate) error
	// Logger is told of changed files and of problems; nil: nobody is.
	Logger *slog.Logger
}

// Validate reports a key without a certificate. It reads no file.
func (c Config) Validate() error {
	if c.Key.Path != "" && c.Cert.Path == "" {
		return fmt.Errorf("%s needs %s", c.Key.Setting, c.Cert.Setting)
	}
	return nil
}

// Store holds what the files contain. Each use reads them again, once a second at most. If they
// cannot be used then, as between the replacement of a certificate and that of its key, it keeps
// what it had. It is safe for concurrent use, and has no goroutine.
type Store struct {
	cfg Config

	mu     sync.Mutex
	watch  *hang.Watch // nil: a read may take any time
	looked time.Time
	read   map[string]content // by path
	held   *credentials

	problem atomic.Pointer[string] // see Refusal; needs no lock, since a read of the files may hang
	flaw    atomic.Pointer[string] // see Flaw
}

// content is what a file held when it was read.
type content struct {
	data    []byte
	pipe    bool   // it can be read only once
	exposed string // how other users can read it, if they can
}

// credentials are the parsed files. They are never changed.
type credentials struct {
	from       [3][]byte // certificate, key and CA
	pair       *tls.Certificate
	pool       *x509.CertPool
	chain, cas []*x509.Certificate
	skipped    []error // why some CAs are not among cas
}

// Open reads the files. Its errors name the setting, the file and the cause.
func Open(cfg Config) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Key.Path == "" {
		cfg.Key = File{cfg.Cert.Setting + " without " + cfg.Key.Setting + ",", cfg.Cert.Path}
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	s := &Store{cfg: cfg, read: make(map[string]content)}
	if err := s.Reload(); err != nil {
		return nil, err
	}
	return s, nil
}

// Watch makes further reads operations of a watch. One that hangs then fails, and holds up handshakes
// only once.
func (s *Store) Watch(w *hang.Watch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watch = w
}

func (s *Store) readFile(path string) (content, error) {
	if s.watch == nil {
		return readFile(path)
	}
	return hang.Call(s.watch, "read "+path, func() (content, error) { return readFile(path) })
}

// Reload reads the files now.
func (s *Store) Reload() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.load()
}

// current returns the credentials, after a look at the files if that is due.
func (s *Store) current() *credentials {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.looked) < lookEvery {
		return s.held
	}
	before := s.Refusal()
	if err := s.load(); err != nil && err.Error() != before {
		s.cfg.Logger.Warn("tls files not reloaded; the former ones stay in use", "err", err)
	}
	return s.held
}

// Refusal says why the files were not loaded when they were read last; empty if they are in use.
func (s *Store) Refusal() string { return *cmp.Or(s.problem.Load(), new(string)) }

// Flaw says what is wrong with the files that are in use, apart from their expiry. It is empty if nothing is wrong.
func (s *Store) Flaw() string { return *cmp.Or(s.flaw.Load(), new(string)) }

func (s *Store) load() error {
	err := s.readAndParse()
	if err == nil {
		s.problem.Store(nil)
		s.flaw.Store(new(strings.Join(s.flaws(), "; ")))
	} else {
		s.problem.Store(new(err.Error()))
	}
	return err
}

func (s *Store) readAndParse() error {
	s.looked = time.Now()
	var from [3][]byte
	for i, f := range []File{s.cfg.Cert, s.cfg.Key, s.cfg.CA} {
		if f.Path != "" && !s.read[f.Path].pipe {
			c, err := s.readFile(f.Path)
			if err != nil {
				return f.fail(err)
			}
			s.read[f.Path] = c
		}
		from[i] = s.read[f.Path].data
	}
	if s.held != nil && slices.EqualFunc(from[:], s.held.from[:], bytes.Equal) {
		return nil
	}
	fresh, err := s.cfg.parse(from)
	if err != nil {
		return err
	}
	if s.held != nil {
		s.cfg.Logger.Info("tls files reloaded", "file", cmp.Or(s.cfg.Cert.Path, s.cfg.CA.Path))
	}
	s.held = fresh
	s.warn()
	return nil
}

func readFile(path string) (c content, err error) {
	f, err := os.Open(path)
	if err != nil {
		return c, secretfile.Denied(path, withoutPath(err))
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return c, withoutPath(err)
	}
	if c.data, err = io.ReadAll(io.LimitReader(f, fileMax+1)); err != nil {
		return c, withoutPath(err)
	}
	if len(c.data) > fileMax {
		return c, fmt.Errorf("the file has more than %d bytes", fileMax)
	}
	c.pipe = !info.Mode().IsRegular()
	c.exposed, err = secretfile.ExposedToAll(f)
	return c, err
}

// withoutPath returns the cause of an error about a file, whose name the caller adds.
func withoutPath(err error) error {
	if failed, is := errors.AsType[*fs.PathError](err); is {
		return failed.Err
	}
	return err
}

func (c Config) parse(from [3][]byte) (_ *credentials, err error) {
	out := &credentials{from: from}
	if c.Cert.Path != "" {
		if out.chain, err = parseCertificates(from[0]); err != nil {
			return nil, c.Cert.fail(err)
		}
		key, err := parseKey(from[1])
		if err == nil {
			err = checkKey(key)
		}
		if err != nil {
			return nil, c.Key.fail(err)
		}
		if out.pair = pairOf(out.chain, key); out.pair == nil {
			return nil, c.Key.fail(fmt.Errorf("the key does not match the certificate of %q in %q", out.chain[0].Subject, c.Cert.Path))
		}
		if c.Accept != nil {
			if err := c.Accept(out.pair.Leaf); err != nil {
				return nil, c.Cert.fail(err)
			}
		}
	}
	if c.CA.Path == "" {
		return out, nil
	}
	if out.cas, out.skipped, err = parseCAs(from[2]); err != nil {
		return nil, c.CA.fail(err)
	}
	out.pool = x509.NewCertPool()
	if c.SystemCAs {
		if system, err := x509.SystemCertPool(); err == nil { // a container may have none
			out.pool = system
		}
	}
	for _, ca := range out.cas {
		out.pool.AddCert(ca)
	}
	return out, nil
}

// warn logs what is wrong with files that can be used nevertheless. An agent with an expired
// certificate still has to start: its gossip and its DNS do not depend on that.
func (s *Store) warn() {
	all := slices.Concat(s.exposure(), s.invalidDates(s.cfg.Cert, s.held.chain), s.invalidDates(s.cfg.CA, s.held.cas))
	for _, err := range s.held.skipped {
		all = append(all, s.cfg.CA.fail(fmt.Errorf("skipped: %w", err)))
	}
	for _, err := range all {
		s.cfg.Logger.Warn("problem with a tls file", "err", err)
	}
}

var errExpired = errors.New("expired")

// flaws returns the parts of [Store.Flaw]. A CA file counts only if none of its certificates is valid: a system's
// bundle may contain certificates that Go cannot parse, and a new CA may be distributed before it becomes valid.
func (s *Store) flaws() (all []string) {
	errs := slices.Concat(s.exposure(), s.invalidDates(s.cfg.Cert, s.held.chain))
	if invalid := s.invalidDates(s.cfg.CA, s.held.cas); len(invalid) == len(s.held.cas) {
		errs = append(errs, invalid...)
	}
	for _, err := range errs {
		if !errors.Is(err, errExpired) {
			all = append(all, err.Error())
		}
	}
	return all
}

// exposure returns one error if other users have access to the private key, and otherwise none.
func (s *Store) exposure() []error {
	if exposed := s.read[s.cfg.Key.Path].exposed; exposed != "" {
		return []error{s.cfg.Key.fail(fmt.Errorf("the private key is not secret: %s", exposed))}
	}
	return nil
}

// invalidDates returns an error for each certificate of a file that has expired or is not valid yet.
func (s *Store) invalidDates(f File, certificates []*x509.Certificate) (errs []error) {
	for _, c := range certificates {
		if s.looked.After(c.NotAfter) {
			errs = append(errs, f.fail(fmt.Errorf("the certificate of %q %w at %s", c.Subject, errExpired, c.NotAfter.Format(time.RFC3339))))
		} else if s.looked.Before(c.NotBefore) {
			errs = append(errs, f.fail(fmt.Errorf("the certificate of %q is not valid before %s", c.Subject, c.NotBefore.Format(time.RFC3339))))
		}
	}
	return errs
}

// Server returns the configuration of a server for HTTP/2 and HTTP/1.1. It follows the files. With a
// CA, it requires client certificates.
func (s *Store) Server() *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		now := s.current()
		cfg := &tls.Config{
			Certificates: []tls.Certificate{*now.pair}, NextProtos: []string{"h2", "http/1.1"}, MinVersion: tls.VersionTLS12,
			SessionTicketsDisabled: true, // so each connection is verified by the files of its time
		}
		if now.pool != nil {
			cfg.ClientAuth, cfg.ClientCAs = tls.RequireAndVerifyClientCert, now.pool
		}
		return cfg, nil
	}}
}

// Client returns a new configuration for one connection to a server.
func (s *Store) Client() *tls.Config {
	now := s.current()
	cfg := &tls.Config{RootCAs: now.pool, MinVersion: tls.VersionTLS12}
	if now.pair != nil {
		cfg.Certificates = []tls.Certificate{*now.pair}
	}
	return cfg
}

// Covers reports whether the own certificate is valid for a host name or an IP address.
func (s *Store) Covers(host string) bool {
	pair := s.current().pair
	return pair != nil && pair.Leaf.VerifyHostname(host) == nil
}

// Expiring calls yield with the setting of each file of certificates, and the certificate in that
// file that expires first. CAs that have expired count only if all have: bundles keep old ones.
func (s *Store) Expiring(yield func(setting string, first *x509.Certificate) bool) {
	now := s.current()
	each := func(f File, all []*x509.Certificate) bool {
		return len(all) == 0 || yield(f.Setting, slices.MinFunc(all, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }))
	}
	cas := slices.DeleteFunc(slices.Clone(now.cas), func(c *x509.Certificate) bool { return time.Now().After(c.NotAfter) })
	if len(cas) == 0 {
		cas = now.cas
	}
	if each(s.cfg.Cert, now.chain) {
		each(s.cfg.CA, cas)
	}
}
