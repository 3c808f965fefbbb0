package sqloutbox

// SchemaOf returns the statements of a layout with its default options, which are valid.
func SchemaOf(table interface {
	SchemaWith(CreateOptions) (string, error)
}, layout Layout) string {
	statements, err := table.SchemaWith(CreateOptions{Layout: layout})
	if err != nil {
		panic(err)
	}
	return statements
}
