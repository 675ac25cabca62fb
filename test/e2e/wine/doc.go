// Package wine tests the program for Windows under Debian's Wine. Its tests use the default ports and leave
// Wine's servers running, so they need namespaces of their own:
//
//	.ci/run wine
//
// Wine has its own cmd.exe and service manager, and uses Linux sockets and files. These tests therefore do not cover NTFS
// and its permissions, the firewall, the shutdown of a host, the restart of a failed service, the Event Viewer, or a UDP
// check of a closed port. The unit tests do not run under Wine. The program is built with tools/wine-overlay, which
// changes only Go's standard library.
package wine
