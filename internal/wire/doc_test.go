package wire

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// sourceOf returns the code of a package of this module, without its tests.
func sourceOf(t *testing.T, dir string) []byte {
	files, _ := filepath.Glob(filepath.Join("..", dir, "*.go")) // the pattern is well formed
	var source []byte
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, b...)
	}
	return source
}

func TestThePackageCommentListsEachMessageOnceByItsHandler(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	handlers := map[string]string{}
	for _, row := range regexp.MustCompile(`(?m)^//\t(core\S*) +(\S.*?)  `).FindAllStringSubmatch(string(doc), -1) {
		for name := range strings.FieldsSeq(row[2]) {
			if handlers[name] != "" {
				t.Errorf("%s is listed twice", name)
			}
			handlers[name] = row[1]
		}
	}
	for typ := TypePing; typ < typeEnd; typ++ {
		dir, listed := handlers[typ.String()]
		delete(handlers, typ.String())
		goName := reflect.TypeOf(kinds[typ].make()).Elem().Name()
		switch {
		case !listed:
			t.Errorf("%v is not listed", typ)
		case !regexp.MustCompile(`wire\.(Type)?` + goName + `\b`).Match(sourceOf(t, dir)):
			t.Errorf("%v is listed under %s, which does not mention wire.%s", typ, dir, goName)
		}
	}
	for name := range handlers {
		t.Errorf("%s is listed, and is no message", name)
	}
}
