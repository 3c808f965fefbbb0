package awsiam

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/twmb/franz-go/pkg/sasl"
	mskiam "github.com/twmb/franz-go/pkg/sasl/aws"
)

// Mechanism returns the SASL mechanism AWS_MSK_IAM. It has the methods Reject and Origin too.
func (id *Identity) Mechanism() sasl.Mechanism { return mechanism{id} }

type mechanism struct{ *Identity }

// Name implements sasl.Mechanism.
func (mechanism) Name() string { return "AWS_MSK_IAM" }

// Authenticate implements sasl.Mechanism. The region is that of the broker's name, or else that of the variables or the profile.
func (m mechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	s, err := m.sessions.Get(ctx)
	if err != nil {
		return nil, nil, err
	}

	key := mskiam.Auth{AccessKey: s.key.AccessKeyID, SecretKey: s.key.SecretAccessKey, SessionToken: s.key.SessionToken}
	session, message, err := key.AsManagedStreamingIAMMechanism().Authenticate(ctx, address)
	if err == nil {
		return session, message, nil
	}

	// franz-go knows the names of all partitions of AWS, but cannot be given a region.
	if s.config.Region == globalRegion {
		return nil, nil, &keyError{err: fmt.Errorf("%w: set the variable AWS_REGION, or a region in the profile", err), permanent: true}
	}
	message, err = s.signConnect(ctx, address)
	return mskSession{}, message, err
}

// signConnect returns the message of a login to a broker in the session's region.
func (s *session) signConnect(ctx context.Context, address string) ([]byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	signed, err := s.presign(ctx, host, "kafka-cluster", s.config.Region, url.Values{"Action": {"kafka-cluster:Connect"}})
	if err != nil {
		return nil, err
	}
	request, err := url.Parse(signed)
	if err != nil {
		return nil, err
	}

	fields := map[string]string{"version": "2020_10_22", "host": host, "user-agent": "omnibus"}
	for name, values := range request.Query() {
		fields[strings.ToLower(name)] = values[0]
	}
	return json.Marshal(fields)
}

// mskSession is a login that was signed by signConnect.
type mskSession struct{}

// Challenge implements sasl.Session. A broker that accepts the login responds with its id.
func (mskSession) Challenge(response []byte) (done bool, _ []byte, _ error) {
	if len(response) == 0 {
		return false, nil, errors.New("the broker's response to the login is empty")
	}
	return true, nil, nil
}

// rdsRegion matches the region in the host name of a database. In China it may follow "rds".
var rdsRegion = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\.([a-z]+(?:-[a-z]+)+-\d+)\.(?:rds\.)?amazonaws\.`) })

// DatabaseToken returns the password of a user of RDS or Aurora, which is a signed request. address is host:port.
func (id *Identity) DatabaseToken(ctx context.Context, address, user string) (string, error) {
	s, err := id.sessions.Get(ctx)
	if err != nil {
		return "", err
	}

	region := s.config.Region
	if match := rdsRegion().FindStringSubmatch(address); match != nil {
		region = match[1]
	}
	if region == globalRegion {
		host, _, _ := net.SplitHostPort(address)
		err := fmt.Errorf("the host %s names no region of AWS: use the endpoint of RDS, or set the variable AWS_REGION", host)
		return "", &keyError{err: err, permanent: true}
	}

	signed, err := s.presign(ctx, address, "rds-db", region, url.Values{"Action": {"connect"}, "DBUser": {user}})
	return strings.TrimPrefix(signed, "https://"), err
}

// presign returns the URL of a request that is valid for 15 minutes.
func (s *session) presign(ctx context.Context, host, service, region string, query url.Values) (string, error) {
	query.Set("X-Amz-Expires", "900")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+host+"/?"+query.Encode(), nil)
	if err != nil {
		return "", err
	}

	emptyBody := fmt.Sprintf("%x", sha256.Sum256(nil))
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, s.key, request, emptyBody, service, region, time.Now())
	return signed, err
}
