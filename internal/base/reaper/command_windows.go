package reaper

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/windows"
)

// keepQuotes writes the command line itself if cmd.exe will read it. Go would write a quote as \", which cmd.exe
// does not understand. cmd.exe also removes the first and the last quote after /C, so it gets a pair to remove.
//
// There is no /S, so a line that is only the path of a program needs no quotes for its spaces.
func keepQuotes(cmd *exec.Cmd) *exec.Cmd {
	if cmd.Err != nil {
		return cmd
	}
	program := strings.ToLower(filepath.Base(cmd.Path))
	afterFlag := 1 + slices.IndexFunc(cmd.Args, func(word string) bool { return strings.EqualFold(word, "/C") })
	var shell, line string
	switch {
	case isBatch(program):
		shell, line = "cmd /C", batchLine(cmd.Path, cmd.Args[1:])
		cmd.Path, cmd.Err = interpreter(cmd.Path)
	case strings.TrimSuffix(program, ".exe") != "cmd", afterFlag == 0:
		return cmd
	case afterFlag == len(cmd.Args)-1:
		shell, line = windows.ComposeCommandLine(cmd.Args[:afterFlag]), cmd.Args[afterFlag]
	case afterFlag < len(cmd.Args) && isBatch(cmd.Args[afterFlag]):
		shell, line = windows.ComposeCommandLine(cmd.Args[:afterFlag]), batchLine(cmd.Args[afterFlag], cmd.Args[afterFlag+1:])
	default:
		shell, line = windows.ComposeCommandLine(cmd.Args[:afterFlag]), windows.ComposeCommandLine(cmd.Args[afterFlag:])
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: shell + ` "` + line + `"`}
	return cmd
}

func isBatch(path string) bool {
	ext := strings.ToLower(filepath.Ext(path))
	return ext == ".bat" || ext == ".cmd"
}

// interpreter returns the path of cmd.exe, and an error if the batch file is missing. cmd.exe would then exit
// with 1, which for a check is only a warning.
func interpreter(batch string) (string, error) {
	if _, err := exec.LookPath(batch); err != nil {
		return batch, err
	}
	system, err := windows.GetSystemDirectory()
	return filepath.Join(system, "cmd.exe"), err
}

// batchLine returns the line that calls a batch file. Other special characters than quotes are left to cmd.exe.
// It expands %NAME%, and in an argument without a space it also interprets & | < > ^ and splits at = , and ;.
func batchLine(path string, args []string) string {
	words := []string{`"` + filepath.FromSlash(path) + `"`}
	for _, word := range args {
		if word == "" || strings.ContainsAny(word, " \t\"") {
			word = `"` + strings.ReplaceAll(word, `"`, `""`) + `"`
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}
