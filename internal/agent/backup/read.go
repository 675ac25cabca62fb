package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
	"github.com/hearsay-gossip/hearsay/internal/base/limit"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// The entries of a backup are held in memory, since nothing may be deleted before all have proved
// valid. Its text is not.
const (
	// bytesMax bounds keys and values together, and entriesMax their number: more than a store has after
	// both sides of a partition have filled it.
	bytesMax   = 576 << 20
	entriesMax = 8 << 20
	// textMax bounds the JSON of one entry, in which a byte may take six.
	textMax = 8 * api.KVValueMax
	// shareMax bounds the name of a share of a counter. Nodes make names of 24 bytes.
	shareMax = 64
)

// ErrInvalid is wrapped by the errors of [Read] that are about the content.
var ErrInvalid = errors.New("invalid backup")

var errOther = errors.New(`it was not made by "kv backup"; the output of "kv export" is for "kv import"`)

// Read reads a whole backup, which may be compressed with gzip, and checks it.
func Read(r io.Reader) (*api.Backup, error) {
	in := &source{Reader: r}
	b, err := read(in)
	switch {
	case in.err != nil:
		return nil, in.err
	case plaintext.EndsEarly(err):
		return nil, fmt.Errorf("%w: it ends too early", ErrInvalid)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return b, nil
}

// source remembers why a reader has failed, which is no fault of the backup.
type source struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (s *source) Read(into []byte) (int, error) {
	n, err := s.Reader.Read(into)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

func read(r io.Reader) (*api.Backup, error) {
	in := bufio.NewReader(r)
	if begins(in, "\x1f\x8b") {
		plain, err := gzip.NewReader(in)
		if err != nil {
			return nil, err
		}
		in = bufio.NewReader(plain)
	}
	if begins(in, "meta.json\x00") { // the first file of its archive
		return nil, errors.New("it is a snapshot of Consul; restore it into a Consul, and copy from there with hearsay migrate")
	}
	p := &parser{text: io.LimitedReader{R: plaintext.NewReader(in), N: textMax}, sum: make(checksum)}
	p.json = json.NewDecoder(&p.text)
	p.json.DisallowUnknownFields()
	err := p.object(p.field)
	if err == nil {
		err = p.finish()
	}
	if err != nil && p.text.N == 0 {
		err = fmt.Errorf("an entry has more than %d bytes", textMax)
	}
	return &p.backup, err
}

func begins(in *bufio.Reader, text string) bool {
	first, _ := in.Peek(len(text)) // the next read gets the error
	return bytes.Equal(first, []byte(text))
}

// parser reads a backup entry by entry.
type parser struct {
	text           io.LimitedReader
	json           *json.Decoder
	backup         api.Backup
	sum            checksum
	bytes, entries int
}

// each reads an object or a list, and calls read for each of its items.
func (p *parser) each(open json.Delim, read func() error) error {
	t, err := p.json.Token()
	if _, syntax := errors.AsType[*json.SyntaxError](err); syntax || err == nil && t != open {
		return errOther
	}
	for err == nil && p.json.More() {
		p.text.N = textMax
		err = read()
	}
	if err == nil {
		_, err = p.json.Token()
	}
	return err
}

// object reads an object, and calls read with each name for its value.
func (p *parser) object(read func(name string) error) error {
	var seen []string
	return p.each('{', func() error {
		t, err := p.json.Token()
		if err != nil {
			return err
		}
		name, _ := t.(string) // the decoder has checked that
		if slices.Contains(seen, name) {
			return fmt.Errorf("the field %q occurs twice", name)
		}
		seen = append(seen, name)
		return read(name)
	})
}

func (p *parser) field(name string) (err error) {
	b := &p.backup
	switch name {
	case "hearsay_backup":
		if err = p.json.Decode(&b.Format); err == nil && b.Format != format {
			err = fmt.Errorf("format %d is that of another release", b.Format)
		}
	case "time":
		err = p.json.Decode(&b.Time)
	case "sha256":
		err = p.json.Decode(&b.SHA256)
	case "entries":
		b.Entries, err = p.list("")
	case "records":
		b.Records = make(map[string][]api.BackupEntry)
		err = p.object(p.kind)
	default:
		err = fmt.Errorf("unknown field %.40q", name)
	}
	return err
}

func (p *parser) kind(name string) (err error) {
	if !slices.ContainsFunc(records.Backed, func(k records.Kind) bool { return k.Name == name }) {
		return fmt.Errorf("there are no records of the kind %.40q", name)
	}
	p.backup.Records[name], err = p.list(name)
	return err
}

func (p *parser) list(kind string) ([]api.BackupEntry, error) {
	all, sum, taken := []api.BackupEntry{}, p.sum.of(kind), make(map[slot]bool)
	var e api.BackupEntry
	var text []byte
	err := p.each('[', func() error {
		e = api.BackupEntry{}
		err := p.json.Decode(&e)
		if err == nil {
			text = appendEntry(text[:0], &e)
			_, _ = sum.Write(text)                    // a hash never fails
			if e.Type == "counter" && e.Share == "" { // written by hand
				e.Share = fmt.Sprintf("%016x", len(all))
			}
			err = check(&e, kind, taken)
		}
		if err != nil {
			return fmt.Errorf("entry %d, key %.80q: %w", p.entries+1, string(e.Key), err)
		}
		all = append(all, e)
		p.entries++
		p.bytes += len(e.Key) + len(e.Value)
		if p.bytes > bytesMax || p.entries > entriesMax {
			return fmt.Errorf("it has more than %d MiB or %d entries, which no cluster can hold", bytesMax>>20, entriesMax)
		}
		return nil
	})
	return all, err
}

func (p *parser) finish() error {
	b := &p.backup
	switch _, err := p.json.Token(); {
	case err == nil:
		return errors.New("more text follows it")
	case !errors.Is(err, io.EOF): // also a wrong checksum of gzip
		return err
	case b.Format == 0 || b.Entries == nil:
		return errOther
	case b.SHA256 != "" && b.SHA256 != p.sum.String():
		return errors.New(`its checksum is wrong, so it is damaged; if you have edited it, remove the field "sha256"`)
	case b.SHA256 == "": // one that an agent has written may have records of a later release
		return checkRecords(b)
	}
	return nil
}

// checkRecords returns an error if a policy, a token or a prepared query cannot be read.
func checkRecords(b *api.Backup) error {
	directory := acl.NewDirectory()
	for _, e := range b.Records[records.ACL.Name] {
		if _, err := directory.Set(string(e.Key), string(e.Value)); err != nil {
			return fmt.Errorf("record %.60q: %w", e.Key, err)
		}
	}
	for _, e := range b.Records[records.Queries.Name] {
		var q api.StoredQuery
		if err := cmp.Or(json.Unmarshal(e.Value, &q), storedquery.Check(&q)); err != nil {
			return fmt.Errorf("prepared query %.60q: %w", e.Key, err)
		}
	}
	return nil
}

// slot is the place of a value or of a share of a counter. A write there replaces what was there.
type slot struct{ key, kind, share string }

// check returns what is wrong with an entry of the facts, or of a kind of records. taken has the slots
// of the entries before it.
func check(e *api.BackupEntry, kind string, taken map[slot]bool) error {
	key := string(e.Key)
	switch {
	case key == "" || len(key) > limit.FactKey || strings.Contains(key, "\x00"):
		return hearsay.ErrFactKey
	case len(e.Value) > api.KVValueMax:
		return hearsay.ErrFactValue
	case kind != "" && e.Type != "value":
		return errors.New(`a record has the type "value"`)
	}
	switch e.Type {
	case "value":
		e.Share = ""
	case "counter":
		share, err := hex.DecodeString(e.Share)
		if err != nil || len(share) > shareMax {
			return errors.New("invalid share")
		}
		e.Share = hex.EncodeToString(share) // in lower case
		if _, err := strconv.ParseInt(string(e.Value), 10, 64); err != nil {
			return errors.New("the value of a counter is no integer of 64 bits")
		}
	case "set", "register":
		e.Share = ""
		return nil
	default:
		return fmt.Errorf("there is no type %.40q", e.Type)
	}
	s := slot{key, e.Type, e.Share}
	if taken[s] {
		return errors.New("it occurs twice")
	}
	taken[s] = true
	return nil
}
