package awsmock

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/front"
)

// MSKLogin is a front.Login for AWS_MSK_IAM. As in MSK, a session ends with its key.
func (m *Mock) MSKLogin(message []byte) (front.Accepted, error) {
	var fields map[string]string
	if err := json.Unmarshal(message, &fields); err != nil {
		return front.Accepted{}, err
	}

	query := url.Values{"Action": {fields["action"]}}
	for _, name := range []string{"Algorithm", "Credential", "Date", "Expires", "Security-Token", "Signature", "SignedHeaders"} {
		if value, ok := fields["x-amz-"+strings.ToLower(name)]; ok {
			query.Set("X-Amz-"+name, value)
		}
	}
	key, err := m.check("kafka-cluster", fields["host"], query)
	return front.Accepted{Principal: key.ARN, Expires: key.Expires, Response: []byte(`{"version":"2020_10_22","request-id":"1"}`)}, err
}

// RDSLogin checks the token of a user for the database at address, and returns the identity that has signed it.
func (m *Mock) RDSLogin(address, user, token string) (arn string, err error) {
	request, err := url.Parse("https://" + token)
	if err != nil || request.Host != address || request.Query().Get("DBUser") != user || request.Query().Get("Action") != "connect" {
		return "", errors.New("the token is not for this database and user")
	}
	key, err := m.check("rds-db", address, request.Query())
	return key.ARN, err
}

// Logins returns the number of accepted logins to MSK and RDS, and the reason of each rejected one.
func (m *Mock) Logins() (accepted int, rejected []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.accepted, slices.Clone(m.mu.rejected)
}

// check verifies a request with the signature in its query, and counts the result.
func (m *Mock) check(service, host string, query url.Values) (key Key, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	id, _, _ := strings.Cut(query.Get("X-Amz-Credential"), "/")
	key, known := m.mu.keys[id]

	switch {
	case !known || key.Token != query.Get("X-Amz-Security-Token"):
		err = errors.New("access denied: unknown key")
	case !key.Expires.IsZero() && time.Now().After(key.Expires):
		err = errors.New("access denied: the key has expired")
	case query.Get("X-Amz-Signature") != signature(key, service, host, query):
		err = errors.New("access denied: wrong signature")
	}

	if err != nil {
		m.mu.rejected = append(m.mu.rejected, err.Error())
		return Key{}, err
	}
	m.mu.accepted++
	return key, nil
}

// signature calculates Signature Version 4 of a GET request.
func signature(key Key, service, host string, query url.Values) string {
	signed := make(url.Values)
	for name, values := range query {
		if name != "X-Amz-Signature" {
			signed[name] = values
		}
	}
	canonical := fmt.Sprintf("GET\n/\n%s\nhost:%s\n\nhost\n%x", strings.ReplaceAll(signed.Encode(), "+", "%20"), host, sha256.Sum256(nil))

	date := query.Get("X-Amz-Date")
	day, _, _ := strings.Cut(date, "T")
	scope := []string{day, Region, service, "aws4_request"}
	toSign := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, strings.Join(scope, "/"), sha256.Sum256([]byte(canonical)))

	sum := []byte("AWS4" + key.Secret)
	for _, part := range append(scope, toSign) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	return hex.EncodeToString(sum)
}
