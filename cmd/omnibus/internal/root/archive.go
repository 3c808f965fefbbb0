package root

// Archive has the commit, and the tag of a released commit, in source code packed by `git archive`. git replaces the format
// there, as set in .gitattributes. Otherwise Archive is the format itself.
const Archive = "$Format:%H %(describe:tags=true,match=v*)$"
