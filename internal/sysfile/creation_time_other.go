//go:build !linux

package sysfile

import (
	"os"
	"time"
)

// CreationTime returns zero. macOS and Windows have creation times, but a new file can get that of an older one.
func CreationTime(string) time.Time { return time.Time{} }

// CreationTimeOfOpen returns zero, like CreationTime.
func CreationTimeOfOpen(*os.File) time.Time { return time.Time{} }
