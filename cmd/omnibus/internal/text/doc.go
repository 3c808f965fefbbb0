// Package text is the first stage of the command: bytes to lines. DecodingReader unpacks an input and converts it to UTF-8. Reader
// cuts inputs into lines, or records with another delimiter, fast and in bounded memory.
//
// # Content
//
// DecodingReader recognizes gzip and zstd by the first bytes, and rejects input that is not text with the name of its format. The
// encoding is that of the byte order mark, else the configured one, else UTF-8. It is never guessed.
//
//  1. Decompressed input is examined again.
//  2. The kind of the input is decided at the latest when the first record is complete, so that a user who types records
//     does not wait. Later bytes are not used even if they were read, so a pipe gives the same text as a file.
//  3. UTF-8 is passed on byte for byte, even if it is not valid. In other encodings, invalid bytes become U+FFFD.
//
// The list of signatures is our own, because the existing libraries take a text that begins with "BM" for an image.
//
// # Lines
//
// A newline (or another delimiter) ends a line. The text after an input's last delimiter is a line only if it is not empty.
// So the final newline does not make another line, but every empty line before it is one. No other byte has a meaning:
// carriage returns, NULs and invalid UTF-8 are kept. Only with Config.CR, a carriage return ends a line too.
//
// One goroutine (the prefetcher) reads ahead in chunks. So reading overlaps with sending, and a blocked standard input does not
// delay an interrupt. A line within one chunk is returned without a copy. A line that spans chunks is copied to a buffer,
// which grows to the length of the longest line, but not beyond the limit. The memory is three chunks and this buffer for
// any input. bufio.Scanner was rejected because it cannot skip a line that is too long, and cannot be interrupted.
package text
