package follow

import (
	"slices"
	"strings"
	"testing"
)

// TestDecide_Rules has a row for each rule that the rotations of TestDecide can do without. A row begins with the name of its rule.
func TestDecide_Rules(t *testing.T) {
	banner := strings.Repeat("#", window+100) + "\n"
	begun := step{files: []fake{{"app.log", 1, "a\n", 10}}, want: "a"}
	unsent := step{files: begun.files, want: "a", lags: true}
	onlyBanner := step{files: []fake{{"app.log", 1, banner, 10}}, want: "#"}
	renamed := step{files: []fake{{"app.log.1", 1, "a\n", 10}, {"app.log", 11, "b\n", 12}}, want: "b"}
	movedAway := []fake{{"moved/app.log", 1, "a\n", 10}, {"app.log", 11, "", 11}}

	for name, c := range map[string]struct {
		situation
		steps []step
		halts bool // the last step stops a bookmark
	}{
		"isInode: a new file has the number of a deleted one": {halts: true, steps: []step{begun,
			{files: []fake{{"app.log", 1901, "x\n", 20}}, want: "x [gap]"},
		}},
		"isOld: an old archive is put back": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\n", 10}, {"app.log.1.gz", 12, "old\n", 0}}, want: "[skipped]"},
		}},
		"isOld: an upload with an old time is moved to --olddir": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\n", 10}, {"done/app.log", 12, "b\n", 0}}, want: "b"},
		}},
		"isForgotten: a file returns within a day": {steps: []step{begun, {}, {later: memory / 2}, {files: begun.files, later: memory / 2}}},
		"isForgotten: it returns later": {steps: []step{begun, {}, {later: 2 * memory},
			{files: begun.files, later: 2 * memory, want: "a"},
		}},

		"isRewritten: an export gets another price in its middle": {halts: true, steps: []step{
			{files: []fake{{"app.log", 1, banner + "3.20\n" + banner, 10}}, want: "# 3.20 #"},
			{files: []fake{{"app.log", 1, banner + "3.20\n" + banner, 15}}},
			{files: []fake{{"app.log", 1, banner + "9.99\n" + banner, 20}}, want: "# 9.99 # [again]"},
		}},
		"isUpdatedCopy: rsync replaces an open file": {situation{watched: true}, []step{begun,
			{files: []fake{{"moved/app.log", 1, "a\n", 10}, {"app.log", 19, "a\nb\n", 20}}, want: "b"},
		}, false},
		"isUpdatedCopy: rsync mirrors a rotation": {situation{watched: true}, []step{begun,
			{files: []fake{{"moved/app.log", 1, "a\n", 10}, {"app.log.1", 20, "a\nb\n", 15}, {"app.log", 19, "c\n", 16}}, want: "b c"},
		}, false},
		"extendsSent: a longer file has another text where none was sent": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\n", 11}}, want: "b", lags: true},
			{files: []fake{{"app.log", 19, "a\nc\nd\n", 20}}, want: "c d [lost]"},
		}},
		"mayContinueAsLog: a longer file takes a name that was missing": {steps: []step{begun, {},
			{files: []fake{{"app.log", 19, "a\nb\n", 20}}, want: "a b"},
		}},
		"mayContinueAsLog: so does one that is listed": {situation: situation{list: true}, steps: []step{begun, {},
			{files: []fake{{"app.log", 19, "a\nb\n", 20}}, want: "a b"},
		}},
		"mayContinueAsLog: it returns as it was, with a new time": {steps: []step{begun, {},
			{files: []fake{{"app.log", 19, "a\n", 20}}, want: "a"},
		}},
		"isOriginal: a plain copy is written to beside its archive": {steps: []step{begun,
			{files: []fake{{"app.log.1", 12, "a\n", 12}, {"app.log.1.gz", 13, "a\n", 13}}},
			{files: []fake{{"app.log.1", 12, "a\nb\n", 14}, {"app.log.1.gz", 13, "a\n", 13}}, want: "b"},
		}},
		"isExactHeir: two files with only a banner are compressed": {steps: []step{onlyBanner,
			{files: []fake{{"app.log.1", 1, banner, 10}, {"app.log", 11, banner, 13}}, want: "#"},
			{files: []fake{{"app.log.2.gz", 14, banner, 10}, {"app.log.1.gz", 15, banner + "b\n", 14}}, want: "b"},
		}},
		"agreesWithSent: an archive differs only in its middle": {halts: true, steps: []step{
			{files: []fake{{"app.log", 1, banner + "a\n" + banner, 10}}, want: "# a #"},
			{files: []fake{{"app.log.1.gz", 12, banner + "b\n" + banner, 12}}, want: "# b # [gap]"},
		}},
		"hasUncheckedSkip: a skipped file is overwritten": {situation{fromEnd: true}, []step{{files: begun.files},
			{files: []fake{{"app.log", 1, "x\ny\n", 20}}, want: "x y [again]"},
		}, true},
		"isEditedAfterSent: an unsent line is edited": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\n", 11}}, want: "b", lags: true},
			{files: []fake{{"app.log", 1, "a\n", 12}}, want: "[lost]"},
		}},
		"isEditedAfterSent: a file is written anew before it is begun": {steps: []step{unsent,
			{files: []fake{{"app.log", 1, "x\n", 12}}, want: "x [lost]"},
		}},
		"keepsTime: a deleted file returns as an archive": {steps: []step{begun, {},
			{files: []fake{{"app.log.1.gz", 19, "a\n", 10}}},
		}},
		"isEarlyCopy: not any file continues one that was not begun": {halts: true, steps: []step{unsent,
			{files: []fake{{"app.log.1", 12, "x\n", 12}}, want: "x [lost] [gap]"},
		}},
		"hadLogsName: a new log has the text and the time of a pruned file": {steps: []step{begun,
			{files: []fake{{"app.log.1", 1, "a\n", 10}}},
			{files: []fake{{"app.log", 19, "a\n", 10}}, want: "a [gap]"},
		}},
		"hasOtherDate: two days have the same text": {steps: []step{begun,
			{files: []fake{{"app.log-20260101", 1, "a\n", 10}}},
			{files: []fake{{"app.log-20260102", 19, "a\n", 20}}, want: "a [gap]"},
		}},
		"outgrowsBanner: a banner is pruned as a new file appears": {steps: []step{onlyBanner,
			{files: []fake{{"app.log.1", 1, banner, 10}, {"app.log", 11, banner + "a\n", 13}}, want: "# a"},
			{files: []fake{{"app.log.2", 11, banner + "a\n", 13}, {"app.log.1", 14, banner + "b\n", 15}}, want: "# b"},
		}},
		"isBanner: an old file gets a late line, and is compressed": {steps: []step{begun, renamed,
			{files: []fake{{"app.log.1.gz", 14, "a\nlate\n", 14}, {"app.log", 11, "b\n", 12}}, want: "late"},
		}},

		"longestFirst: a new archive lies beside half of its text": {steps: []step{begun,
			{files: []fake{{"app.log.2", 1, "a\n", 10}, {"app.log.1", 14, "b\n", 14}, {"app.log.1.gz", 15, "b\nc\n", 15}}, want: "b c"},
		}},
		"originalsFirst: renamecopy has copied a new file": {steps: []step{begun,
			{files: []fake{{"app.log.2", 1, "a\n", 10}, {"app.log.1", 14, "b\n", 14}, {"matched/app.log.tmp", 12, "b\n", 13}}, want: "b"},
		}},
		"isCopyOfLog: an earlier log has only the banner": {steps: []step{
			{files: []fake{{"matched/app.log.1", 1, banner, 5}, {"app.log", 6, banner + "a\n", 10}}, want: "# # a"},
		}},
		"newForm: a file that matches proves nothing about others": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\n", 10}, {"matched/app-2.log", 11, "xx\n", 12}, {"app-3.log", 12, "y\n", 13}}, want: "xx"},
		}},
		"mayBeInput: an export looks like a copy of the log": {steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\n", 10}, {"matched/app-20260101.log", 12, "a\n", 100}}},
			{files: []fake{{"app.log", 1, "a\n", 10}, {"matched/app-20260101.log", 12, "a\n", 100}}, later: 2 * settle, want: "[same-text]"},
		}},

		"wasJustLive: renamecopy gives the file before it a later time": {steps: []step{begun,
			{files: []fake{{"app.log.2", 1, "a\n", 10}, {"app.log.1", 15, "b\n", 15}, {"matched/app.log.tmp", 13, "c\n", 14}}, want: "b c"},
		}},
		"isDated: a file of an earlier day was written last": {steps: []step{begun,
			{files: []fake{{"app.log-20260101", 1, "a\n", 10}, {"app.log-20260102", 3, "b\n", 25}, {"app.log-20260103", 4, "c\n", 20}}, want: "b c"},
		}},
		"compareTurns: the targets of a link are flushed in another order": {steps: []step{
			{files: []fake{{"link/out.1", 1, "a\n", 10}}, want: "a"},
			{files: []fake{{"out.1", 1, "a\n", 10}, {"out.2", 11, "b\n", 15}, {"out.3", 12, "c\n", 14}, {"link/out.4", 13, "d\n", 13}}, want: "b c d"},
		}},
		"wasBegun: a late line precedes a file that is found with it": {steps: []step{begun,
			{files: []fake{{"app.log.2", 1, "a\nlate\n", 30}, {"app.log.1", 12, "b\n", 13}}, want: "late b"},
		}},

		"markQueued: the log waits behind a postponed archive, and the file before that is the newest": {steps: []step{begun,
			{files: []fake{{"app.log.3", 1, "a\n", 10}, {"app.log", 30, "d\n", 31}}, postpones: fake{"app.log.2.gz", 20, "", 21}},
			{files: []fake{{"app.log.1.gz", 25, "c\n", 26}, {"app.log", 30, "d\n", 31}}, want: "c d [gap]"},
		}},
		"archivesFirst: an archive is examined after the plain file that follows it": {steps: []step{begun,
			{files: []fake{{"app.log.3", 1, "a\n", 10}, {"app.log.1", 15, "c\n", 20}}, postpones: fake{"app.log.2.gz", 21, "", 21}},
			{files: []fake{{"app.log.3", 1, "a\n", 10}, {"app.log.1", 15, "c\n", 20}, {"app.log.2.gz", 21, "b\n", 21}}, want: "b c"},
		}},

		"wasDropped: a folder reuses a name": {steps: []step{begun,
			{files: []fake{{"app.log", 19, "x\n", 20}}, matches: true, want: "x"},
		}},
		"wasDropped: not for a file that has grown": {halts: true, steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\n", 11}}, matches: true, want: "b"},
			{files: []fake{{"app.log", 19, "x\n", 20}}, matches: true, want: "x [gap]"},
		}},
		"wasDropped: nor for the next file of its name": {halts: true, steps: []step{begun,
			{files: []fake{{"app.log", 1, "a\nb\n", 11}}, matches: true, want: "b"},
			{files: []fake{{"app.log", 19, "x\n", 20}}, matches: true, want: "x [gap]"},
			{files: []fake{{"app.log", 29, "y\n", 30}}, matches: true, want: "y [gap]"},
		}},
		"showsRotation: nor for one with rotated files": {halts: true, steps: []step{begun,
			{files: []fake{{"app.log.1", 20, "c\n", 21}, {"app.log", 30, "d\n", 31}}, matches: true, want: "c d [gap]"},
		}},
		"wasEdited: sed -i changes the first line": {halts: true, steps: []step{
			{files: []fake{{"app.log", 1, "a\n" + banner, 10}}, want: "a #"},
			{files: []fake{{"app.log", 19, "bb\n" + banner, 20}}, matches: true, want: "bb # [again]"},
		}},
		"mayRepeatInput: rsync copies a log again that has not changed": {steps: []step{begun,
			{files: []fake{{"app.log", 15, "a\nb\n", 15}}, want: "b"},
			{files: []fake{{"app.log", 19, "a\nb\n", 20}}},
		}},
		"wasOverwritten: a rotated file gets other text": {halts: true, steps: []step{begun, renamed,
			{files: []fake{{"app.log.1", 1, "x\n", 20}, {"app.log", 11, "b\n", 12}}, want: "x [again]"},
		}},
		"hasLostEmptyLog: a gap is reported once": {steps: []step{begun, {files: movedAway, want: "[gap]"}, {files: movedAway}}},
		"isReplaced: an empty log has taken the place": {steps: []step{begun,
			{files: []fake{{"app.log", 19, "", 19}}, want: "[gap]"},
		}},
		"isRelinked: each day has a folder": {halts: true, steps: []step{
			{files: []fake{{"link/01/access", 1, "a\n", 10}}, want: "a"},
			{files: []fake{{"01/access", 1, "a\n", 10}, {"link/03/access", 20, "c\n", 21}}, want: "c [gap]"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := history{c.situation, c.steps}.play(t)
			if halts := slices.ContainsFunc(p.messages, func(m message) bool { return m.stops }); halts != c.halts {
				t.Errorf("a bookmark stops: %v, want %v", halts, c.halts)
			}
		})
	}
}
