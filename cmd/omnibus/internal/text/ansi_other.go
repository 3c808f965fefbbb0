//go:build !windows

package text

// ansi returns the code page that western versions of Notepad and Excel call ANSI.
func ansi() string { return "1252" }
