// Package lint has the rules for the code of this repository, as tests. Each test file has a family of rules: their
// descriptions and their implementation.
//
//	docs_test.go        every exported name and every package is documented; a stage says what feeds and drains it
//	imports_test.go     which package may import which: one way, as the pipeline flows
//	goroutines_test.go  goroutines start only where docs/map.md says so
//	bans_test.go        time.Sleep, init, panic, dot imports
//	vars_test.go        package-level variables
//	words_test.go       retired words name no type of the library
//	text_test.go        open ends, and traces of one machine, in any text file
//	modules_test.go     go.mod files: the pinned dependencies, and no replacements
//	api_test.go         the exported names are in api/next.txt, and none is removed
//	formats_test.go     stored files have a format with a version, and there is a sample of each version
//	links_test.go       names in documents exist, and docs/map.md names every package
//
// The rules apply to all modules and all Go files, except tests, generated files and testdata. The rules of text_test.go
// apply there too. There are no lists of exceptions, and no comments that disable a rule: a wrong rule has to be changed
// for the whole repository. Each rule has examples that break it, so that no rule can stop working unnoticed.
package lint
