package awsiam

import (
	"context"
	"crypto/sha256"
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
func (id *Identity) Mechanism() sasl.Mechanism {
	signer := mskiam.ManagedStreamingIAM(func(ctx context.Context) (mskiam.Auth, error) {
		s, err := id.sessions.Get(ctx)
		if err != nil {
			return mskiam.Auth{}, err
		}
		return mskiam.Auth{AccessKey: s.key.AccessKeyID, SecretKey: s.key.SecretAccessKey, SessionToken: s.key.SessionToken}, nil
	})
	return mechanism{signer, id}
}

type mechanism struct {
	sasl.Mechanism
	*Identity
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

	query := url.Values{"Action": {"connect"}, "DBUser": {user}, "X-Amz-Expires": {"900"}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+"/?"+query.Encode(), nil)
	if err != nil {
		return "", err
	}
	emptyBody := fmt.Sprintf("%x", sha256.Sum256(nil))
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, s.key, request, emptyBody, "rds-db", region, time.Now())
	return strings.TrimPrefix(signed, "https://"), err
}
