package doctor

import (
	"cmp"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// examineRights checks the client's rights on the topic, as the broker reports them. Brokers before 2.3 do not report them.
// The right Describe needs no check, because the topic is visible.
func (e *examination) examineRights(subject string) []Finding {
	allowed := e.found.AuthorizedOperations
	if allowed == math.MinInt32 || allowed == 0 {
		return nil
	}
	may := func(operation kmsg.ACLOperation) bool {
		return allowed&(1<<operation) != 0 || allowed&(1<<kmsg.ACLOperationAll) != 0
	}
	switch {
	case !may(kmsg.ACLOperationWrite):
		return []Finding{fault{
			e.who() + " may see it, and not write to it",
			"have its operator grant Write: " + e.client.Grant(broker.TopicRight(broker.OperationWrite, e.topic)),
		}.fails("rights", subject)}
	case may(kmsg.ACLOperationRead):
		return []Finding{pass("rights", subject, "%s may write it, and read it to settle what is in doubt", e.who())}
	}
	return []Finding{
		pass("rights", subject, "%s may write it", e.who()),
		fault{
			e.who() + " may not read it: " + noExactlyOnce + ", and after a lost response the log cannot be asked whether it has the records",
			"have its operator grant Read: " + e.client.Grant(broker.TopicRight(broker.OperationRead, e.topic)),
		}.notes("rights", subject),
	}
}

// who returns the client's name on the brokers, if it is known.
func (e *examination) who() string {
	return cmp.Or(e.client.Principal(), "this client")
}

// asWhom returns the user of the login as text.
func (e *examination) asWhom() string {
	if principal := e.client.Principal(); principal != "" {
		return " of " + principal
	}
	return ""
}
