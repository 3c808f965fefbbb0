// Package table reads csv and tsv, and converts rows to records and records to rows. Reader cuts lines into rows. Columns
// makes records from the rows of any table. Writer and ExportReader write and read a table with whole records.
//
// # Reading rows
//
// Reader reads csv and tsv as written by databases, spreadsheets and people. Rules, each with its test:
//
//  1. decideDialect decides the dialect once, from the flags and a sample at the table's beginning. After that a row fits it, or is a
//     *cli.InputError.
//  2. The sample has 100 lines. A pipe that pauses gets a second for them, unless its first row of data leaves a doubt about the
//     dialect. So the same bytes have the same dialect, however they arrive. Each later row is returned as soon as it is complete.
//  3. Memory is limited by BytesMax, by ColumnsMax and by the buffer of text.Reader.
//  4. A row costs no allocation.
//  5. The sample also shows whether rows end with a separator, and the decimal sign of each column. The Preamble keeps both, so a
//     Reader that continues the table reads it in the same way.
//
// # Tables of records
//
// Spreadsheets can edit this form:
//
//	partition,offset,timestamp,key,value,headers
//	0,7,2026-11-22T19:00:00.500Z,alice,"{""total"":7}","[{""key"":""trace"",""value"":null}]"
//	0,8,2026-11-22T19:00:01.000Z,null,'=1+1,
//
// A Writer writes such rows. An ExportReader reads them back to the same records, byte for byte. These rules make that possible:
//
//  1. The word null means null. An empty cell is an empty key or value.
//  2. Binary data is written as base64 after "base64:". This applies to invalid UTF-8, and to control characters except
//     tab, LF and CR, because spreadsheets lose them.
//  3. An apostrophe at the beginning is not part of the text. It protects text that rules 1 and 2 would misinterpret, and
//     text that a spreadsheet would execute as a formula. It also protects ids, dates and times that a spreadsheet would
//     save in another form: 007, 12345678901234567890, 1/2. -5 is a number and has no apostrophe.
//  4. Headers are an array as in an envelope, because they have an order and names can repeat.
//
// Writing null as an empty cell and an empty text as "" was rejected, because the difference is lost as soon as a
// spreadsheet saves the file. A tab instead of the apostrophe was rejected too, because it hides the content of the cell
// from people.
//
// # Other tables
//
// Columns converts any other table with column names to records. It defines the use of each column. The cells of these
// tables have no marks and are plain text. Digits are never lost. If a cell can be read in two ways (1.234, 01/02/2026, a
// time without a zone), the error names the flag or the form that resolves it.
package table
