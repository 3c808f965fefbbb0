//go:build !unix

package folder

import "os"

// maxOpenIdleFiles returns 0, because on Windows the name of an open file may not be free for the next file.
func maxOpenIdleFiles() int { return 0 }

func statOpenFile(*os.File) (_ fileStat, exists bool) { return fileStat{}, false }

func changeTime(os.FileInfo) int64 { return 0 }

func duplicate(*os.File) *os.File { return nil }
