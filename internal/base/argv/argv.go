// Package argv turns a command line into the arguments of a program, without a shell.
package argv

import (
	"errors"
	"fmt"
	"strings"
)

// ShellSyntax is the error for a character that only a shell understands.
type ShellSyntax rune

// Error implements error.
func (c ShellSyntax) Error() string { return fmt.Sprintf("%q needs a shell, or quotes", rune(c)) }

// Split splits a command into words at spaces that are not quoted or escaped. It refuses shell
// syntax such as | or $, since no shell runs the command and the program would get these characters
// as arguments. Errors do not quote the command, which may be secret.
func Split(command string) ([]string, error) {
	var words []string
	var word strings.Builder
	begun, quote := false, rune(0)
	text := []rune(command)
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\\' && quote != '\'' && i+1 < len(text) && strings.ContainsRune(`\"' `, text[i+1]):
			i++
			begun = true
			word.WriteRune(text[i])
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '"' || c == '\'':
			begun, quote = true, c
		case strings.ContainsRune(" \t\r\n", c):
			if begun {
				words = append(words, word.String())
				word.Reset()
				begun = false
			}
		case strings.ContainsRune("|&;<>()$`*?", c):
			return nil, ShellSyntax(c)
		default:
			begun = true
			word.WriteRune(c)
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("the quote %c is not closed", quote)
	}
	if begun {
		words = append(words, word.String())
	}
	if len(words) == 0 || words[0] == "" {
		return nil, errors.New("no program is given")
	}
	return words, nil
}
