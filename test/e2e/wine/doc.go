// Package wine tests the program for Windows under Debian's Wine. Its tests use the default ports and leave
// Wine's servers running, so they need namespaces of their own:
//
//	.ci/run wine
package wine
