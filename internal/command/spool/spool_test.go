package spool

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

func largeData() []byte {
	data := make([]byte, 3*memoryMax+17)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it cannot fail
	return data
}

func setTempDir(t *testing.T, writable bool) string {
	dir := t.TempDir()
	if !writable {
		dir = filepath.Join(dir, "missing")
	}
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // for Windows
	return dir
}

func TestOutputWaitsForItsReaderOnlyWithoutWritableSpace(t *testing.T) {
	for _, writable := range []bool{true, false} {
		setTempDir(t, writable)
		synctest.Test(t, func(t *testing.T) {
			data, produced := largeData(), make(chan bool, 1)
			from, to := io.Pipe()
			go func() {
				to.CloseWithError(Output(t.Context(), to, func(w io.Writer) error {
					_, err := w.Write(data)
					produced <- true
					return err
				}))
			}()
			synctest.Wait()
			if finished := len(produced) == 1; finished != writable {
				t.Errorf("writable is %t, but finished is %t", writable, finished)
			}
			if got, err := io.ReadAll(from); err != nil || !bytes.Equal(got, data) {
				t.Errorf("got %d of %d bytes: %v", len(got), len(data), err)
			}
		})
	}
}

func TestInputIsReadAheadIfThereIsWritableSpace(t *testing.T) {
	for _, writable := range []bool{true, false} {
		setTempDir(t, writable)
		from := bytes.NewReader(largeData())
		input, err := Input(t.Context(), iotest.DataErrReader(from))
		if err != nil || (from.Len() == 0) != writable {
			t.Fatalf("writable is %t, and %d bytes are unread: %v", writable, from.Len(), err)
		}
		got, err := io.ReadAll(input)
		if err = errors.Join(err, input.Close()); err != nil || !bytes.Equal(got, largeData()) {
			t.Errorf("got %d bytes: %v", len(got), err)
		}
	}
}

func TestErrorsAndInterruptsEndATransfer(t *testing.T) {
	from, to := io.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Input(ctx, from); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted input: %v", err)
	}
	from.CloseWithError(os.ErrInvalid)
	for _, data := range [][]byte{{1}, largeData()} {
		err := Output(t.Context(), to, func(w io.Writer) error {
			_, err := w.Write(data)
			return err
		})
		if !errors.Is(err, os.ErrInvalid) {
			t.Errorf("%d bytes to a broken output: %v", len(data), err)
		}
	}
}

func TestAnInterruptEndsATransferWhosePipeIsStalled(t *testing.T) {
	for _, writable := range []bool{true, false} {
		setTempDir(t, writable)
		synctest.Test(t, func(t *testing.T) {
			unread, stalledOutput := io.Pipe()
			stalledInput, unwritten := io.Pipe()
			defer unread.Close()
			defer unwritten.Close()
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error, 2)
			go func() {
				ended <- Output(ctx, stalledOutput, func(w io.Writer) error {
					_, err := w.Write(largeData())
					return err
				})
			}()
			go func() {
				input, err := Input(ctx, io.MultiReader(bytes.NewReader(largeData()), stalledInput))
				if err == nil {
					defer input.Close()
					_, err = io.Copy(io.Discard, input)
				}
				ended <- err
			}()
			synctest.Wait()
			cancel()
			time.Sleep(time.Second)
			if len(ended) != 2 {
				t.Fatalf("writable is %t, and %d of 2 transfers have ended", writable, len(ended))
			}
			for range 2 {
				if err := <-ended; !errors.Is(err, context.Canceled) && !errors.Is(err, errInterrupted) {
					t.Errorf("writable is %t: %v", writable, err)
				}
			}
		})
	}
}

func TestAnInterruptKeepsTheOutputOfAReaderThatIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		var got bytes.Buffer
		err := Output(ctx, &got, func(w io.Writer) error {
			_, err := io.WriteString(w, "an answer")
			return errors.Join(err, ctx.Err())
		})
		if !errors.Is(err, context.Canceled) || got.String() != "an answer" {
			t.Errorf("got %q: %v", &got, err)
		}
	})
}

func TestAQueueKeepsItsOrderWhenTheFileIsReusedAndFillsUp(t *testing.T) {
	var q queue
	defer q.Close()
	var want, got bytes.Buffer
	data := largeData()
	for i := range 300 {
		q.failed = i >= 225
		if chunk := data[i : i+chunkSize]; i%100 < 40 && q.put(chunk) {
			want.Write(chunk)
		}
		_, _ = io.CopyN(&got, &q, 27_000) // the queue may be empty
	}
	if q.file == nil || !bytes.Equal(got.Bytes(), want.Bytes()) {
		t.Errorf("got %d of %d bytes, with the file %p", got.Len(), want.Len(), q.file)
	}
}

func TestTheTemporaryFileIsEncryptedAndHasNoName(t *testing.T) {
	dir, secret := setTempDir(t, true), []byte("the secret of a token")
	var q queue
	defer q.Close()
	if !q.put(make([]byte, memoryMax)) || !q.put(secret) {
		t.Fatal("the queue is full")
	}
	if stored, err := io.ReadAll(q.file.file); err != nil || len(stored) != len(secret) || bytes.Equal(stored, secret) {
		t.Errorf("the file contains %q: %v", stored, err)
	}
	if files, _ := os.ReadDir(dir); len(files) > 0 && runtime.GOOS != "windows" {
		t.Errorf("the directory contains %v", files)
	}
}
