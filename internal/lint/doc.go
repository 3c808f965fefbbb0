// Package lint has, as tests, the rules that protect users of this repository and that no standard linter knows.
//
//	api_test.go       the exported names are in api/next.txt, and none is removed
//	formats_test.go   stored files have a format with a version, and there is a sample of each version
//	settings_test.go  docs/settings.md agrees with the source
//	links_test.go     files and names in documents exist
//	modules_test.go   the library's four dependencies, and no replacements that prevent an installation
//	imports_test.go   five layering rules
//	errno_test.go     only internal/syserr compares errors with numbers that differ on Windows
//	text_test.go      no text file has unfinished work, or a path or host of one machine
//
// The rules for Go files apply to all modules, except tests, generated files and testdata. Each rule has examples that break it,
// so that no rule can stop working unnoticed.
package lint
