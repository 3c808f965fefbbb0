package live

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/live"
)

// session has a producer's password and its connections.
type session struct {
	mu       sync.Mutex
	password string
	conns    []net.Conn
}

func (s *session) auth(context.Context) (scram.Auth, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return scram.Auth{User: kafkatest.User, Pass: s.password}, nil
}

func (s *session) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = append(s.conns, conn)
	return conn, nil
}

// logInAgain closes all connections, so that the producer has to log in with the password.
func (s *session) logInAgain(password string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.password = password
	for _, conn := range s.conns {
		conn.Close()
	}
	s.conns = nil
}

// The cases share three brokers and a browser, because these take long to start.
func TestThePageFollowsThreeBrokersOfRealKafka(t *testing.T) {
	kafkatest.RequireKafka(t)
	kafka := kafkatest.StartKafka(t, 3, kafkatest.Secured(kafkatest.NewSecurity(t)))
	kafka.SetPassword(kafkatest.User, kafkatest.Password)
	kafka.CreateTopic("orders", 6, nil)
	shared := browser(t, "en-US")

	// watch opens the page of a new producer under load.
	watch := func(t *testing.T, clientID string, brokers []string, login *session) *tab {
		config := omnibus.Config{Brokers: brokers, ClientID: clientID, Logger: slog.New(slog.DiscardHandler), DeliveryTimeout: time.Hour}
		if login != nil {
			config.SASL = scram.Sha256(login.auth)
			config.Dial = login.dial
		}
		p, err := omnibus.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		load{topics: 1, rate: 200}.run(t, p)

		url, _ := switchable(t, live.Handler(p))
		tab := &tab{T: t, ctx: shared.ctx}
		tab.do(chromedp.Navigate(url))
		t.Cleanup(func() { shared.do(chromedp.Navigate("about:blank")) })
		tab.saysInBoth("h1", flows, flowsZh)
		return tab
	}

	t.Run("quota", func(t *testing.T) {
		tab := watch(t, "limited", kafka.Brokers(), nil)
		kafka.LimitClient("limited", 1000)
		tab.saysInBoth("h1", `(broker \d asks|\d brokers ask) for a pause of [\d.]+ m?s: `, `broker( \d)? 要求暂停 [\d.]+ 毫?秒：`)
		tab.saysInBoth("#findings", `over its quota`, `超出了配额`)
		tab.saysInBoth(".events", `Broker \d: asked for a pause`, `Broker \d: 要求暂停`)
		tab.picture("quota")
	})

	t.Run("failed login", func(t *testing.T) {
		login := &session{password: kafkatest.Password}
		tab := watch(t, "forgetful", kafka.SecureBrokers(kafkatest.ListenerSASL), login)
		login.logInAgain("not-the-password")
		tab.saysInBoth("h1", `rejects? the login`, `拒绝了登录`)
		tab.saysInBoth("#findings", `check the user name and the password`, `登录失败。请检查`)
		tab.holds(`!/does not answer|cannot be reached|not-the-password/.test(document.querySelector('main > div').innerText)`)
		tab.picture("login")

		login.logInAgain(kafkatest.Password)
		tab.saysInBoth("h1", flows, flowsZh)
	})

	t.Run("change of leader", func(t *testing.T) {
		tab := watch(t, "follower", kafka.Brokers(), nil)
		leader := kafka.Leader("orders", 0)
		kafka.Node(leader).Stop()
		tab.saysInBoth(".brokers", fmt.Sprintf(`%d · \S+\s+not connected`, leader), fmt.Sprintf(`%d · \S+\s+未连接`, leader))
		tab.saysInBoth(".events", fmt.Sprintf(`Broker %d\b.*(sent again|connection ended)`, leader), fmt.Sprintf(`Broker %d\b.*(重试|连接断开)`, leader))
		tab.saysInBoth("h1", flows, flowsZh)
		tab.holds(`document.querySelectorAll('.partitions tr.held').length === 0`)
		tab.picture("leader")
	})
}

// flows and flowsZh match the heading while nothing holds records up. On a busy machine some batches may have been slow.
const (
	flows   = `records/s, .*; (all is well|some batches took long)\.$`
	flowsZh = `^每秒 .*；(一切正常|有些批次用时较长)。$`
)
