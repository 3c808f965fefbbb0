package credential

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
)

// Claims are what a client needs to know of a JWT.
type Claims struct {
	// Subject is the claim sub, or "".
	Subject string
	// Expires is the claim exp, or zero.
	Expires time.Time
}

// ReadClaims returns the claims of a token. They are empty if it is no JWT. Only the server verifies the signature.
func ReadClaims(token string) Claims {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return Claims{}
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	if err != nil {
		return Claims{}
	}

	var fields map[string]any
	if json.Unmarshal(payload, &fields) != nil {
		return Claims{}
	}
	var claims Claims
	claims.Subject, _ = fields["sub"].(string)
	if seconds, _ := fields["exp"].(float64); seconds > 0 {
		claims.Expires = time.Unix(int64(min(seconds, 1<<40)), 0)
	}
	return claims
}
