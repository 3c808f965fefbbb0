// Package admin manages a cluster. It implements `omnibus topic`, which lists, describes, creates, changes and deletes
// topics, and `omnibus transactions`, which lists and aborts open and hanging transactions (KIP-664). Other commands use it
// to ask about topics and brokers.
//
// It uses franz-go's admin client, because cluster management is not the purpose of this project. Its requests are limited
// in time, and its errors have advice.
//
// Each subcommand handles all given topics or ids, even after an error for one of them. It prints a line for each success
// to standard output, and each error to standard error. The exit code is 3 if there was any error.
package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// answerTimeout limits the time for all requests of a command.
	answerTimeout = 30 * time.Second
	// retryTimeout is how long requests to a silent cluster are repeated. It is short because a user is waiting.
	retryTimeout = 4 * time.Second
)

// errNoAnswer is the error after answerTimeout.
var errNoAnswer = fmt.Errorf("no answer within %v: `omnibus doctor` finds out why", answerTimeout)

// Open returns a client for the cluster. It connects at the first request.
func Open(config omnibus.Config) (*kadm.Client, error) {
	options, err := connect.ClientOptions(config)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(options, kgo.ClientID(Effective(config)["client.id"]), kgo.RetryTimeout(retryTimeout))...)
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(client), nil
}

// Bounded returns ctx with the time limit for a command's requests.
func Bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, answerTimeout, errNoAnswer)
}

// Effective returns the configuration with defaults applied, by Java's names.
func Effective(config omnibus.Config) map[string]string {
	values := make(map[string]string)
	for _, property := range config.Properties() {
		values[property.Name] = property.Value
	}
	return values
}

// Number returns the value of a numeric setting, with defaults applied. The configuration must be valid.
func Number(config omnibus.Config, name string) int64 {
	n, _ := strconv.ParseInt(Effective(config)[name], 10, 64)
	return n
}

// IDs formats broker ids, as in "1,2,3". It returns "none" for an empty list.
func IDs(brokers []int32) string {
	if len(brokers) == 0 {
		return "none"
	}
	texts := make([]string, len(brokers))
	for i, id := range brokers {
		texts[i] = strconv.Itoa(int(id))
	}
	return strings.Join(texts, ",")
}

// CheckTopic returns an error if the name of a topic is invalid. Not every broker checks it.
func CheckTopic(name string) error {
	if wanted := broker.TopicNameFault(name); wanted != "" {
		return fmt.Errorf("%.249q is no topic's name: want %s", name, wanted)
	}
	return nil
}

// Failure returns the error of a whole request, with advice if there is some.
func Failure(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	if auth, ok := errors.AsType[*kadm.AuthError](err); ok {
		err = auth.Err
	}
	if advice := adviceFor(err); advice != "" {
		return fmt.Errorf("%w: %s", err, advice)
	}
	if _, ok := errors.AsType[*kerr.Error](err); ok {
		return err
	}
	return fmt.Errorf("%w: `omnibus doctor` finds out why", err)
}

// Identity returns the principal that the command has on the brokers.
func Identity(config omnibus.Config) broker.Principal {
	encryption, mechanism, err := config.Security()
	if err != nil || encryption == nil {
		return broker.PrincipalOf(mechanism, nil)
	}
	return broker.PrincipalOf(mechanism, encryption.Certificates)
}

// TopicFailure returns a broker's error about one topic. It has the error code, the broker's message if there is one, and
// advice. right is the right that the request requires, and who is the client's principal.
func TopicFailure(who broker.Principal, right broker.Right, err error, words string) error {
	text := fmt.Sprintf("topic %s", right.Name)
	if words != "" {
		text += ": " + strings.TrimSuffix(words, ".")
	}
	advice := adviceFor(err)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		advice = who.Lacks(right)
	}
	if advice == "" {
		return fmt.Errorf("%s: %w", text, err)
	}
	return fmt.Errorf("%s: %w: %s", text, named(err), advice)
}

// named returns a broker's error with its name alone, for messages with better advice than its description.
func named(err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return &nameOnly{code}
	}
	return err
}

// nameOnly is a broker's error whose text is only its name.
type nameOnly struct{ code *kerr.Error }

// Error returns the error's name, such as TOPIC_ALREADY_EXISTS.
func (e *nameOnly) Error() string { return e.code.Message }

// Unwrap returns the broker's error.
func (e *nameOnly) Unwrap() error { return e.code }

// adviceFor returns the advice for a broker's error, or "" if there is none.
func adviceFor(err error) string {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return ""
	}
	return advice[code.Code]
}

// advice has the advice by error code.
var advice = map[int16]string{
	kerr.UnknownTopicOrPartition.Code:    "it does not exist; `omnibus topic list` names those that do, `omnibus topic create` makes it",
	kerr.TopicAlreadyExists.Code:         "it exists already; `omnibus topic describe` shows how",
	kerr.InvalidReplicationFactor.Code:   "want at least 1, and no more than the cluster has brokers",
	kerr.InvalidPartitions.Code:          "want 1 partition or more",
	kerr.InvalidConfig.Code:              "look at the names and values behind --config",
	kerr.InvalidTopicException.Code:      "the name is not legal, or differs from an existing topic's in '.' and '_' alone",
	kerr.TopicAuthorizationFailed.Code:   "this client may not even see it; have its operator grant Describe (kafka-acls.sh --add --operation Describe --topic …)",
	kerr.ClusterAuthorizationFailed.Code: "this client may not do that on the cluster; have its operator grant it (kafka-acls.sh --add)",
	kerr.TopicDeletionDisabled.Code:      "the brokers have delete.topic.enable=false",
	kerr.NotController.Code:              "the cluster has no controller at the moment; try again, or look at the brokers",
	kerr.RequestTimedOut.Code:            "the controller did not finish in time, and may still do so; look with `omnibus topic list`",
}

// idFailure is TopicFailure for a transactional id.
func idFailure(who broker.Principal, right broker.Right, err error) error {
	switch {
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return fmt.Errorf("%s: %w: %s", right.Name, named(err), who.Lacks(right))
	case errors.Is(err, kerr.TransactionalIDNotFound):
		return fmt.Errorf("%s: %w: no producer used it lately; `omnibus transactions list` names those that did", right.Name, named(err))
	}
	return fmt.Errorf("%s: %w", right.Name, err)
}
