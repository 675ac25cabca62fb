package timeline

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
)

// The directory has four series of files, which are named after the series and a number in hexadecimal:
//
//	entries-000663f3a1b2c3d4   entries; all those in the files before it have a smaller revision than that number
//	values-0000000000000002    old values
//	statuses-0000000000000001  since when checks have had their status
//	hosts-0000000000000001     what the entries have last said about each member and its instances
//
// Each line is the CRC-32C of a JSON object in eight hexadecimal digits, a space, and that object. So damage costs only
// the lines that it touches. The first line is {"hearsay_timeline":1}, which gives the format. A release that does not
// know the format reads nothing of that file, and never appends to it.
const (
	dirName      = "timeline"
	format       = 1
	lineOverhead = len("01234567 \n")
)

type header struct {
	Format int `json:"hearsay_timeline"`
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendLine appends a record. It leaves out one that cannot be encoded, such as a time beyond the year 9999.
func appendLine(to []byte, record any) []byte {
	text, err := json.Marshal(record)
	if err != nil {
		return to
	}
	return fmt.Appendf(to, "%08x %s\n", crc32.Checksum(text, castagnoli), text)
}

// content is what a file has.
type content struct {
	records [][]byte
	// damaged is how many records come before the last line that is damaged; -1 if none is.
	damaged int
	// end is the length without an unfinished last line, which a crash or a full disk leaves.
	end int
	// isForeign is set if the file has another format. There are no records then.
	isForeign bool
}

func parse(text []byte) content {
	c := content{damaged: -1}
	for line := range bytes.Lines(text) {
		isFirst := c.end == 0
		line, isFinished := bytes.CutSuffix(line, []byte("\n"))
		if !isFinished {
			break
		}
		c.end += len(line) + 1
		digits, record, _ := bytes.Cut(line, []byte(" "))
		sum, err := strconv.ParseUint(string(digits), 16, 32)
		var h header
		switch {
		case err != nil || len(record) == 0 || uint32(sum) != crc32.Checksum(record, castagnoli):
			c.damaged = len(c.records)
		case !isFirst:
			c.records = append(c.records, record)
		case json.Unmarshal(record, &h) != nil || h.Format != format:
			return content{damaged: 0, isForeign: true}
		}
	}
	return c
}

// file is one file of a series.
type file struct {
	number uint64
	size   int64
	// isClosed is set if nothing may be appended, and isForeign if that is because of its format.
	isClosed, isForeign bool
}

// series is the files of one kind, the oldest first. Only the saver uses it.
type series struct {
	dir, name string
	files     []file
	// writeAt replaces [os.File.WriteAt] in tests.
	writeAt func(f *os.File, text []byte, offset int64) (int, error)
}

func listSeries(dir, name string) (*series, error) {
	s := &series{dir: dir, name: name, writeAt: (*os.File).WriteAt}
	all, err := os.ReadDir(dir) // in the order of their names
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, one := range all {
		digits, isOurs := strings.CutPrefix(one.Name(), name+"-")
		number, errNumber := strconv.ParseUint(digits, 16, 63)
		if !isOurs || errNumber != nil || len(digits) != 16 || !one.Type().IsRegular() {
			continue
		}
		if info, err := one.Info(); err == nil {
			s.files = append(s.files, file{number: number, size: info.Size(), isClosed: true})
		}
	}
	return s, nil
}

func (s *series) path(number uint64) string {
	return filepath.Join(s.dir, fmt.Sprintf("%s-%016x", s.name, number))
}

// read returns the content of a file. If that is the last one and intact, later records are appended to it.
func (s *series) read(i int) (content, error) {
	f := &s.files[i]
	text, err := os.ReadFile(s.path(f.number))
	if err != nil {
		return content{}, err
	}
	c := parse(text)
	f.isForeign = c.isForeign
	if i == len(s.files)-1 && c.damaged < 0 {
		f.size, f.isClosed = int64(c.end), false
	}
	return c, nil
}

// last returns the file to which records are appended; nil if the next ones need a new file.
func (s *series) last() *file {
	if len(s.files) == 0 || s.files[len(s.files)-1].isClosed {
		return nil
	}
	return &s.files[len(s.files)-1]
}

func (s *series) size() (total int64) {
	for _, f := range s.files {
		total += f.size
	}
	return total
}

// append writes lines to the last file, or to a new one whose number is at least the given one. After an error, the
// series is as it was before.
func (s *series) append(lines []byte, number uint64) error {
	if last := s.last(); last != nil {
		err := s.write(last, lines, 0)
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		last.isClosed = true // somebody has deleted it
	}
	// The data directory itself is not created, because it may be on a volume that is gone.
	if err := os.Mkdir(s.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if len(s.files) > 0 {
		number = max(number, s.files[len(s.files)-1].number+1)
	}
	f := file{number: number}
	if err := s.write(&f, lines, os.O_CREATE); err != nil {
		_ = os.Remove(s.path(number)) // or the next attempt overwrites it
		return err
	}
	s.files = append(s.files, f)
	return nil
}

// write opens a file each time, so that it never writes to one that was deleted.
func (s *series) write(to *file, lines []byte, flags int) error {
	if to.size == 0 {
		lines = append(appendLine(nil, header{format}), lines...)
	}
	f, err := os.OpenFile(s.path(to.number), os.O_WRONLY|flags, 0o600)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && info.Size() > to.size { // an unfinished line
		err = f.Truncate(to.size)
	}
	if err == nil {
		_, err = s.writeAt(f, lines, to.size)
	}
	if err = errors.Join(err, f.Close()); err == nil {
		to.size += int64(len(lines))
	}
	return err
}

// sync makes the last file durable.
func (s *series) sync() error {
	last := s.last()
	if last == nil {
		return nil
	}
	f, err := os.OpenFile(s.path(last.number), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close(), errno.SyncDir(s.dir))
}

// remove deletes a file.
func (s *series) remove(i int) error {
	if err := os.Remove(s.path(s.files[i].number)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.files = slices.Delete(s.files, i, i+1)
	return nil
}
