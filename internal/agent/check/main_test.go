package check

import (
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"testing"
)

// TestMain lets the test binary also act as the program that command checks run.
func TestMain(m *testing.M) {
	if os.Getenv("CHECK_COMMAND") != "" && len(os.Args) == 2 {
		switch os.Args[1] {
		case "hang":
			killed := make(chan os.Signal, 1)
			signal.Notify(killed, os.Interrupt)
			<-killed
		case "0", "1", "2":
			fmt.Println("ended with", os.Args[1])
			os.Exit(int(os.Args[1][0] - '0'))
		}
	}
	os.Exit(m.Run())
}

func quiet() *log.Logger { return log.New(io.Discard, "", 0) }
