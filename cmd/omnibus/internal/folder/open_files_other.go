//go:build !unix

package folder

import (
	"math"
	"os"
)

func openFilesMax() int { return math.MaxInt32 }

func statOpenFile(uintptr) (_ fileStat, exists bool) { return fileStat{}, false }

func duplicate(*os.File) *os.File { return nil }
