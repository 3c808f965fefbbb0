// Package javaconfig reads the configuration of Java's client: .properties files (properties.go), sasl.jaas.config (jaas.go),
// key stores, tokens (oauth.go) and assertions. It converts their security settings to the tls.Config and the SASL mechanism of a
// connection.
//
//	Config.TLS, Config.SASL  ------------------------------+
//	security.protocol, ssl.*, sasl.* -> Settings -> Resolve +-> ConnSecurity -> broker, metadata: every connection
//	sasl.jaas.config -> ParseJAAS -> mechanism -------------+
//
// Invariants:
//
//  1. A password or a token is sent without TLS, or to a broker whose name is not checked, only if the configuration explicitly
//     allows it. Each start then logs a warning.
//  2. Files are read again for each connection, and used if they are valid. If a file cannot be read, or its parts do not
//     match, the previous content is kept, with a warning. Connections are rare, and modification times are unreliable.
//  3. Passwords that the configuration gets from elsewhere (${file:…}) are looked up again for each authentication.
//  4. No text made here contains the value of a setting whose type in Java is PASSWORD.
//  5. No setting runs a program. Only the command adds one, for a flag (helpers.go).
//
// Rejected: watching files, which needs a goroutine and a platform's interface to learn something that the next connection
// finds out anyway; Java's terms for TLS throughout, because a Go program already has a tls.Config.
package javaconfig
