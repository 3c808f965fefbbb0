package secretcmd

import (
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// databaseSecrets are the variables of database clients that a relay reads. Those of AWS stay, because a program logs in with them.
var databaseSecrets = []string{"PGPASSWORD", "PGSSLPASSWORD", "MYSQL_PWD"}

// isOwnSecret reports whether an entry of the environment, NAME=value, gives omnibus a secret.
func isOwnSecret(entry string) bool {
	name, value, _ := strings.Cut(entry, "=")
	name = strings.ToUpper(name) // Windows ignores the case
	if !strings.HasPrefix(name, "OMNIBUS_") {
		return slices.Contains(databaseSecrets, name)
	}

	// The command line of a secret's program may have secrets of its own.
	setting := strings.ReplaceAll(strings.TrimSuffix(name, "_COMMAND"), "_", ".")
	return len(cli.FindSecrets([]string{setting + "=" + value, value})) > 0
}
