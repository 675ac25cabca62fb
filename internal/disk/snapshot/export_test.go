package snapshot

import (
	"bytes"
	"slices"
)

// Encode returns the file of a snapshot with any generation.
func Encode(id Identity, generation uint64, records []Record) ([]byte, error) {
	var file bytes.Buffer
	err := (&directory{id: id}).encoding(generation, slices.Values(records))(&file)
	return file.Bytes(), err
}
