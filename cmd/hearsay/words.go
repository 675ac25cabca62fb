package main

import "strings"

// splitWords splits a command into words at spaces that are not quoted or escaped. It refuses shell
// syntax such as | or $, since no shell runs the command and the program would get these characters
// as arguments.
func splitWords(command string) ([]string, error) {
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
			return nil, usagef(`command %q runs without a shell: put %q in quotes, or write: sh -c '…'`, command, c)
		default:
			begun = true
			word.WriteRune(c)
		}
	}
	if quote != 0 {
		return nil, usagef("command %q: the quote %c is not closed", command, quote)
	}
	if begun {
		words = append(words, word.String())
	}
	if len(words) == 0 || words[0] == "" {
		return nil, usagef("command %q: no program is given", command)
	}
	return words, nil
}
