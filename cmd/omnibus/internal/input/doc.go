// Package input is the second stage of the command: lines to records. It opens files and standard input, has package text
// cut them into pieces, and makes a key, value, headers, partition and timestamp from each piece.
//
//	files ─ text.DecodingReader ─ text.Reader ─┬─ lines     key SEPARATOR value, or a value
//	                                    ├─ envelope  a JSON object a line, or a dead letter
//	                                    ├─ csv, tsv  a row: columns are key, value, headers, timestamp
//	                                    ├─ json      a value of any layout: text.SplitJSON makes it a line
//	                                    ├─ avro      a value of a container file: package avrofile makes it a line
//	                                    └─ raw       a whole file
//	                                        └─ record: -k -H -p --key --header --timestamp
//
// Rules, each with its test:
//
//  1. Anything that the input does not give is missing, not empty. A record without a key has a null key; only an empty key
//     in the input makes an empty key. Nothing is trimmed, skipped or replaced unless an option or the format requires it.
//     In lines, empty lines, lone carriage returns, invalid UTF-8, and NULs after the first line are data.
//  2. A piece that does not fit the options is bad input. The error has the file, the line, the problem and the fix. Such a
//     piece never becomes a nearly right record, such as one with the whole line as value because the separator is missing.
//     It never ends the reading either.
//  3. Memory is bounded for any input. A piece that is too long for a record is counted and skipped, not held.
//  4. A plain line costs no allocation and no copy.
//  5. Every note is an entry of the table checks. None delays or changes a record.
//  6. If the beginning of a source shows that its records would be cut, shifted or lose a column, the source is refused before its
//     first record. The error names the flag that reads it rightly, and the one that sends it as it is.
//
// Package table reads csv and tsv. encoding/csv was rejected because it holds rows of any length, turns CRLF inside quotes
// into LF, and knows only one separator. For all other inputs, the tests compare the results with encoding/csv.
//
// Compression is recognized by content. A file named .gz or .zst that is not compressed is an error. Recognizing
// compression by name alone would send a compressed standard input as lines of garbage.
package input
