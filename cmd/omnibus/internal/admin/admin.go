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
	// commandTimeout limits the time for all requests of a command.
	commandTimeout = 30 * time.Second
	// retryTimeout is how long requests to a silent cluster are repeated. It is short because a user is waiting.
	retryTimeout = 4 * time.Second
)

// errNoResponse is the error after commandTimeout.
var errNoResponse = fmt.Errorf("no response within %v: run `omnibus doctor` to find the cause", commandTimeout)

// Client is a client for administration. Settings are read with the functions of settings.go, because kadm cannot choose the
// version of DescribeConfigs.
type Client struct {
	*kadm.Client
	cluster *kgo.Client
}

// Open returns a client for the cluster. It connects at the first request.
func Open(config omnibus.Config) (*Client, error) {
	options, err := connect.ClientOptions(config)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(options, kgo.ClientID(EffectiveSettings(config)["client.id"]), kgo.RetryTimeout(retryTimeout))...)
	if err != nil {
		return nil, err
	}
	return NewClient(client), nil
}

// NewClient returns a client that sends its requests through another one.
func NewClient(client *kgo.Client) *Client {
	return &Client{Client: kadm.NewClient(client), cluster: client}
}

// WithTimeout returns ctx with the time limit for a command's requests.
func WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, commandTimeout, errNoResponse)
}

// EffectiveSettings returns the configuration with defaults applied, by Java's names.
func EffectiveSettings(config omnibus.Config) map[string]string {
	values := make(map[string]string)
	for _, property := range config.Properties() {
		values[property.Name] = property.Value
	}
	return values
}

// IntSetting returns the value of a numeric setting, with defaults applied. The configuration must be valid.
func IntSetting(config omnibus.Config, name string) int64 {
	n, _ := strconv.ParseInt(EffectiveSettings(config)[name], 10, 64)
	return n
}

// FormatIDs formats broker ids, as in "1,2,3". It returns "none" for an empty list.
func FormatIDs(brokers []int32) string {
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
	if wanted := broker.CheckTopicName(name); wanted != "" {
		return fmt.Errorf("invalid topic name %.249q: want %s", name, wanted)
	}
	return nil
}

// RequestError returns the error of a whole request, with advice if there is some.
func RequestError(ctx context.Context, err error) error {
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
	return fmt.Errorf("%w: run `omnibus doctor` to find the cause", err)
}

// Principal returns the principal that the command has on the brokers.
func Principal(config omnibus.Config) broker.Principal {
	encryption, mechanism, err := config.Security()
	if err != nil || encryption == nil {
		return broker.PrincipalOf(mechanism, nil)
	}
	return broker.PrincipalOf(mechanism, encryption.Certificates)
}

// TopicError returns a broker's error about one topic. It has the error code, the broker's message if there is one, and
// advice. right is the right that the request requires, and who is the client's principal.
func TopicError(who broker.Principal, right broker.Permission, err error, words string) error {
	text := fmt.Sprintf("topic %s", right.Name)
	if words != "" && !errors.Is(err, kerr.TopicAlreadyExists) { // the broker's message would only repeat the advice
		text += ": " + strings.TrimSuffix(words, ".")
	}
	advice := adviceFor(err)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		advice = who.MissingPermission(right)
	}
	if advice == "" {
		return fmt.Errorf("%s: %w", text, err)
	}
	return fmt.Errorf("%s: %w: %s", text, errorWithoutDescription(err), advice)
}

// errorWithoutDescription returns a broker's error with its name alone, for messages with better advice than its description.
func errorWithoutDescription(err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return &nameOnlyError{code}
	}
	return err
}

// nameOnlyError is a broker's error whose text is only its name.
type nameOnlyError struct{ code *kerr.Error }

// Error returns the error's name, such as TOPIC_ALREADY_EXISTS.
func (e *nameOnlyError) Error() string { return e.code.Message }

// Unwrap returns the broker's error.
func (e *nameOnlyError) Unwrap() error { return e.code }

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
	kerr.UnknownTopicOrPartition.Code:  "it does not exist; list topics with `omnibus topic list`, or create it with `omnibus topic create`",
	kerr.TopicAlreadyExists.Code:       "it already exists; see `omnibus topic describe`, or use --if-not-exists",
	kerr.InvalidReplicationFactor.Code: "want at least 1, and at most the number of brokers",
	kerr.InvalidPartitions.Code:        "want 1 partition or more",
	kerr.InvalidConfig.Code:            "check the names and values given with --config",
	kerr.InvalidTopicException.Code:    "the name is invalid, or differs from an existing topic's only in '.' and '_'",
	kerr.TopicAuthorizationFailed.Code: "this client is not authorized to describe it; ask the cluster's operator to grant Describe " +
		"(kafka-acls.sh --add --operation Describe --topic …)",
	kerr.ClusterAuthorizationFailed.Code: "this client is not authorized for this cluster operation; ask the cluster's operator to grant it (kafka-acls.sh --add)",
	kerr.TopicDeletionDisabled.Code:      "the brokers have delete.topic.enable=false",
	kerr.NotController.Code:              "the cluster has no controller at the moment; try again, or check the brokers",
	kerr.RequestTimedOut.Code:            "the controller did not finish in time, but may still finish; check with `omnibus topic list`",
}

// transactionalIDError is TopicError for a transactional id.
func transactionalIDError(who broker.Principal, right broker.Permission, err error) error {
	switch {
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return fmt.Errorf("%s: %w: %s", right.Name, errorWithoutDescription(err), who.MissingPermission(right))
	case errors.Is(err, kerr.TransactionalIDNotFound):
		return fmt.Errorf("%s: %w: no producer has used it recently; `omnibus transactions list` shows the known ids", right.Name, errorWithoutDescription(err))
	}
	return fmt.Errorf("%s: %w", right.Name, err)
}
