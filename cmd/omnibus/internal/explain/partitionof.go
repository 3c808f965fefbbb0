package explain

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// unassigned is printed for a key that a client does not hash. librdkafka uses the same value.
const unassigned = -1

// keyBytesMax is the maximum length of a key. It is more than any record may have.
const keyBytesMax = 256 << 20

// schemes are the values of --like. If a client has several rules, its plain name means its default.
var schemes = map[string]partitioner.Scheme{
	"java":                  partitioner.SchemeJava,
	"sarama":                partitioner.SchemeSarama,
	"sarama-reference":      partitioner.SchemeSaramaReference,
	"librdkafka":            partitioner.SchemeConsistentRandom,
	"librdkafka-consistent": partitioner.SchemeConsistent,
	"librdkafka-murmur2":    partitioner.SchemeMurmur2,
	"librdkafka-fnv1a":      partitioner.SchemeFNV1a,
}

// PartitionOfOptions holds the command's arguments and flags.
type PartitionOfOptions struct {
	// Partitions is the topic's number of partitions.
	Partitions int
	// Like is the name of the client whose rule applies, a key of schemes.
	Like string
	// Keys are the keys. If there are none, each line of standard input is a key.
	Keys []string
}

// NewCmdPartitionOf returns the command.
func NewCmdPartitionOf(f *cli.Factory) *cobra.Command {
	o := &PartitionOfOptions{}
	cmd := &cobra.Command{
		Use:   "partition-of --partitions N [KEY…]",
		Short: "Print the partition that each key belongs to",
		Long: `Print a line for each key: the key, a tab, and the partition it belongs to among N. Keys are the arguments or, if there
are none, the lines of standard input. No cluster is contacted.

--like selects the client whose partitioner is used:
  java                   murmur2: Kafka's own clients, omnibus, franz-go (the default)
  sarama                 FNV-1a, sarama's hash partitioner
  sarama-reference       FNV-1a, sarama's reference hash partitioner
  librdkafka             CRC32, librdkafka's default consistent_random, and so confluent's Python, .NET and Go clients and kcat;
                         an empty key has no fixed partition there, and is shown as -1
  librdkafka-consistent, librdkafka-murmur2, librdkafka-fnv1a
                         librdkafka's other partitioners

The result depends on the number of partitions: adding partitions to a topic moves its keys.`,
		Example: `  omnibus partition-of --partitions 6 alice bob
  omnibus partition-of --partitions 12 --like librdkafka < keys.txt`,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Keys = args
			if err := o.check(cmd.Flags().Changed("partitions")); err != nil {
				return cli.UsageError(err)
			}
			return RunPartitionOf(cmd.Context(), f.IO, o)
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.IntVar(&o.Partitions, "partitions", 0, "`number` of partitions in the topic (required)")
	flags.StringVar(&o.Like, "like", "java", "use the partitioner of this `client`: "+strings.Join(schemeNames(), ", "))
	cmd.RegisterFlagCompletionFunc("like", cobra.FixedCompletions(schemeNames(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// schemeNames returns the sorted values of --like.
func schemeNames() []string { return slices.Sorted(maps.Keys(schemes)) }

func (o *PartitionOfOptions) check(partitionsGiven bool) error {
	var m cli.UsageErrors
	switch {
	case !partitionsGiven:
		m.Addf("--partitions is missing: specify the topic's number of partitions")
	case o.Partitions < 1 || o.Partitions > math.MaxInt32:
		m.Addf("--partitions is %d, want 1 to %d", o.Partitions, math.MaxInt32)
	}
	if _, ok := schemes[o.Like]; !ok {
		m.Addf("--like is %q, want one of %s", o.Like, strings.Join(schemeNames(), ", "))
	}
	return m.Err()
}

// RunPartitionOf prints the partitions of the keys. Standard input may have any number of keys. A closed standard output is a normal
// end. The error carries the exit code.
func RunPartitionOf(ctx context.Context, streams *cli.IO, o *PartitionOfOptions) error {
	out := bufio.NewWriter(streams.Records())
	response := func(key []byte) error { return printPartition(out, key, o) }
	err := eachKey(ctx, streams, o.Keys, response)
	err = cmp.Or(err, out.Flush())
	if cli.IsOutputClosed(err) {
		return nil
	}
	return cli.ErrorUnlessInterrupted(ctx, err)
}

// eachKey calls f for each argument. If there are none, it calls f for each line of standard input, without the line's end.
func eachKey(ctx context.Context, streams *cli.IO, args []string, f func(key []byte) error) error {
	for _, key := range args {
		if err := f([]byte(key)); err != nil {
			return err
		}
	}
	if len(args) > 0 {
		return nil
	}
	keys, err := (&input.Options{CRLF: "strip", ExpectsNULs: true}).Open(input.Sources{Stdin: streams.In, RecordBytesMax: keyBytesMax})
	if err != nil {
		return err
	}
	defer keys.Close()
	for {
		line, err := keys.Next(ctx)
		if err == nil {
			err = f(line.Value)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// printPartition prints the line of one key.
func printPartition(out *bufio.Writer, key []byte, o *PartitionOfOptions) error {
	partition, keyed := schemes[o.Like].Partition(key, int32(o.Partitions))
	if !keyed {
		partition = unassigned
	}
	out.Write(key) // out keeps any error, and the last write returns it
	out.WriteByte('\t')
	out.WriteString(strconv.Itoa(int(partition)))
	return out.WriteByte('\n')
}
