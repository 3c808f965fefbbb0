package text

import (
	"strconv"

	"golang.org/x/sys/windows"
)

// ansi returns the code page that Notepad and Excel call ANSI. It depends on the system's language.
func ansi() string { return strconv.Itoa(int(windows.GetACP())) }
