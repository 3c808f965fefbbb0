package omnisarama

import (
	"context"
	"slices"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// openSender returns a sender with a client of its own.
func openSender(addrs []string, c *sarama.Config) (*sender, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	config, err := convertConfig(c)
	if err != nil {
		return nil, err
	}
	client, err := sarama.NewClient(addrs, c)
	if err != nil {
		return nil, err
	}
	s := &sender{config: *c, topicLimits: topicMaxMessageBytes(c), client: client, ownsClient: true}
	if err := s.start(config, addrs); err != nil {
		client.Close()
		return nil, err
	}
	return s, nil
}

// openSenderWithClient returns a sender for the application's client.
func openSenderWithClient(client sarama.Client) (*sender, error) {
	if client.Closed() {
		return nil, sarama.ErrClosedClient
	}
	config, err := convertConfig(client.Config())
	if err != nil {
		return nil, err
	}
	s := &sender{config: *client.Config(), topicLimits: topicMaxMessageBytes(client.Config()), client: client}
	return s, s.start(config, s.brokerAddrs())
}

// start opens the producer, and takes over the transactional id.
func (s *sender) start(config omnibus.Config, addrs []string) (err error) {
	config.Brokers = slices.DeleteFunc(slices.Clone(addrs), func(a string) bool { // such as ":9092"; the client knows where they lead
		return omnibus.Config{Brokers: []string{a}}.Validate() != nil
	})
	if len(config.Brokers) == 0 && len(s.brokerAddrs()) == 0 {
		s.client.RefreshMetadata() // after an error, discover tries again
	}
	if !s.ownsClient || len(config.Brokers) < len(addrs) {
		config.Discover = s.discoverBrokers
	}
	config.Trace = &omnibus.Trace{MetadataUpdated: s.onMetadataUpdated}
	if s.producer, err = omnibus.Open(context.Background(), config); err != nil {
		return sarama.ConfigurationError(err.Error())
	}
	if s.config.Producer.Transaction.ID == "" {
		return nil
	}
	if s.txn, err = newTxnManager(s.producer, coordinatorTimeout(&s.config)); err != nil {
		s.producer.Shutdown(canceledContext())
	}
	return err
}

// brokerAddrs returns the addresses of the brokers that the client knows.
func (s *sender) brokerAddrs() (addrs []string) {
	for _, broker := range s.client.Brokers() {
		addrs = append(addrs, broker.Addr())
	}
	return addrs
}

// discoverBrokers is called at the start, and when the producer reaches none of its brokers. Only the client has the bootstrap
// addresses, so it then looks for the brokers, and a later call returns them.
func (s *sender) discoverBrokers() []string {
	addrs := s.brokerAddrs()
	if (s.discovered.Swap(true) || len(addrs) == 0) && !s.discovering.Swap(true) {
		go func() {
			defer s.discovering.Store(false)
			var names []string // none means all
			if !s.config.Metadata.Full {
				for name := range s.topics.Range {
					names = append(names, name.(string))
				}
			}
			s.client.RefreshMetadata(names...)
		}()
	}
	return addrs
}

// shutdown waits for all messages and releases everything.
func (s *sender) shutdown() {
	s.producer.Shutdown(context.Background())
	if s.ownsClient {
		s.closingClient.Do(func() { s.client.Close() })
	}
}
