package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// source is a clean clone of the released commit with its tag. With the tag, the Go tool stamps the version on the program,
// as it does when a user installs that version.
type source struct {
	dir     string
	version string // with the "v"
	commit  string
	time    time.Time // time of the commit, used for every file in the release
}

// checkout clones the current commit of a repository. It returns an error if the release would not match its version.
func checkout(ctx context.Context, repository, version, dir string) (*source, error) {
	if want := "v" + omnibus.Version; version != want {
		return nil, fmt.Errorf("the version is %q, and producer.go says %s: want VERSION=%[2]s, or another Version in producer.go, committed", version, want)
	}
	git := command{dir: repository}
	changed, err := git.run(ctx, "git", "status", "--porcelain", "--untracked-files=no")
	if err != nil {
		return nil, err
	}
	if changed != "" {
		return nil, errors.New("there are uncommitted changes, which the release would not have: commit or stash them")
	}
	head, err := git.run(ctx, "git", "log", "-1", "--format=%H %ct")
	if err != nil {
		return nil, err
	}
	commit, stamp, _ := strings.Cut(head, " ")
	seconds, err := strconv.ParseInt(stamp, 10, 64)
	if err != nil {
		return nil, err
	}
	if err := clone(ctx, git, commit, version, dir); err != nil {
		return nil, err
	}
	return &source{dir: dir, version: version, commit: commit, time: time.Unix(seconds, 0).UTC()}, nil
}

// clone clones a commit to a folder, with the version as its only tag.
func clone(ctx context.Context, git command, commit, version, dir string) error {
	tagged, err := git.run(ctx, "git", "tag", "--list", version, "--format=%(if)%(*objectname)%(then)%(*objectname)%(else)%(objectname)%(end)")
	if err != nil {
		return err
	}
	if tagged != "" && tagged != commit {
		return fmt.Errorf("%s is the tag of commit %s, and checked out is %s: check out the tag", version, tagged, commit)
	}
	for _, args := range [][]string{
		{"clone", "--quiet", "--no-tags", "--no-checkout", ".", dir},
		{"-C", dir, "checkout", "--quiet", "--detach", commit},
		{"-C", dir, "update-ref", "refs/tags/" + version, commit},
	} {
		if _, err := git.run(ctx, "git", args...); err != nil {
			return err
		}
	}
	return nil
}
