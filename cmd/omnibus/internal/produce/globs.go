package produce

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// expandGlobsOnWindows replaces patterns such as *.log by the files that match. Only the shells of Windows leave that to the program.
func expandGlobsOnWindows(names []string) ([]string, error) {
	if runtime.GOOS != "windows" {
		return names, nil
	}
	return expandGlobs(names)
}

func expandGlobs(names []string) (files []string, err error) {
	for _, name := range names {
		if !isGlob(name) {
			files = append(files, name)
			continue
		}
		found := globIgnoreCase(name)
		if len(found) == 0 {
			return nil, fmt.Errorf("no file matches %s", name)
		}
		files = append(files, found...)
	}
	return files, nil
}

// isGlob reports whether a name has * or ?. Windows allows neither in names, apart from the prefix \\?\ of long paths.
func isGlob(name string) bool {
	return strings.ContainsAny(name[len(filepath.VolumeName(name)):], "*?")
}

// globIgnoreCase returns the paths that match a pattern, sorted. Unlike in filepath.Glob, case does not matter and brackets are text.
func globIgnoreCase(pattern string) (paths []string) {
	if !isGlob(pattern) {
		if _, err := os.Stat(pattern); err != nil {
			return nil
		}
		return []string{pattern}
	}
	last := strings.ToLower(strings.ReplaceAll(filepath.Base(pattern), "[", "[[]"))
	for _, folder := range globIgnoreCase(filepath.Dir(pattern)) {
		entries, _ := os.ReadDir(folder) // like a shell, skip what cannot be listed
		for _, entry := range entries {
			if ok, _ := filepath.Match(last, strings.ToLower(entry.Name())); ok {
				paths = append(paths, filepath.Join(folder, entry.Name()))
			}
		}
	}
	return paths
}
