// Package httpapi serves the agent's HTTP interface: POST /topics/TOPIC with one record, with NDJSON, with envelopes, or with a
// body of REST Proxy's v2. A response with status 200 means that the journal's disk has all records of the request.
package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path"
	"strconv"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

const (
	headerBytesMax = 16 << 10
	// discardBytesMax is how much of a rejected body is read.
	discardBytesMax = 1 << 30
	// responseTimeout covers all waits of a request, also those for the registry and of a second attempt.
	responseTimeout = 2*intake.TransferTimeout + 14*intake.WaitTimeout + intake.SyncTimeout

	tooManyConnections = "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
)

var (
	noRoute     = intake.Reason{Status: http.StatusNotFound}
	fromWebPage = intake.Reason{Status: http.StatusForbidden}
)

// Serve accepts requests until ctx ends. It returns when those in progress have their responses, or after intake.WaitTimeout.
func Serve(ctx context.Context, l net.Listener, store *intake.Store) {
	server := &http.Server{
		Handler: Handler(store), MaxHeaderBytes: headerBytesMax, ErrorLog: slog.NewLogLogger(store.Log.Handler(), slog.LevelError),
		ReadTimeout: intake.TransferTimeout, WriteTimeout: responseTimeout, IdleTimeout: intake.IdleTimeout,
	}
	go server.Serve(intake.LimitConnections(l, tooManyConnections, store.Log)) // it ends only with Shutdown
	<-ctx.Done()
	ctx, cancel := context.WithTimeout(context.Background(), intake.WaitTimeout)
	defer cancel()
	if server.Shutdown(ctx) != nil {
		server.Close()
	}
}

// Handler returns the routes.
func Handler(store *intake.Store) http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /health", func(w http.ResponseWriter, r *http.Request) { store.Health.ServeHTTP(w, r) })
	post := func(w http.ResponseWriter, r *http.Request) {
		if err := handlePost(w, r, store); err != nil {
			store.CountRejection(err)
			store.Log.Warn("rejected an HTTP request", "client", r.UserAgent(), "error", err)
			reject(w, r, err)
		}
	}
	routes.HandleFunc("POST /topics/{topic}", post)
	routes.HandleFunc("POST /topics/{topic}/partitions/{partition}", post)
	routes.HandleFunc("POST /topics/{topic}/", func(w http.ResponseWriter, r *http.Request) {
		reject(w, r, noRoute.Errorf("the path is %.200q, want /topics/NAME or /topics/NAME/partitions/N", r.URL.Path))
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Any web page can make its browser post to localhost, but not without this header.
		if _, fromPage := r.Header["Origin"]; fromPage {
			writeError(w, fromWebPage.Errorf("the request has an Origin header, but the agent does not accept requests from web pages"))
			return
		}
		if r.URL.Path != path.Clean(r.URL.Path) { // routes would redirect it, which curl takes for a success
			writeError(w, noRoute.Errorf("the path is %.200q, want /topics/NAME", r.URL.Path))
			return
		}
		routes.ServeHTTP(w, r)
	})
}

// reject responds at once, and then discards the rest of the body. Many clients read no response until they have sent all of it, and would
// take a closed connection for a reason to retry.
func reject(w http.ResponseWriter, r *http.Request, err error) {
	controller := http.NewResponseController(w)
	drain := r.Header.Get("Expect") == "" && controller.EnableFullDuplex() == nil
	writeError(w, err)
	if !drain || controller.Flush() != nil {
		return
	}
	if _, err := io.CopyN(io.Discard, r.Body, discardBytesMax); !errors.Is(err, io.EOF) { // ReadTimeout limits the time
		panic(http.ErrAbortHandler) // closes the connection
	}
}

// writeError responds in the form of REST Proxy's errors.
func writeError(w http.ResponseWriter, err error) {
	reason := intake.ReasonOf(err)
	if reason.Status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/json")
	var body bytes.Buffer
	json.NewEncoder(&body).Encode(struct { // a number and a string cannot fail
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}{cmp.Or(reason.REST, reason.Status), err.Error()})
	w.Header().Set("Content-Length", strconv.Itoa(body.Len()))
	w.WriteHeader(reason.Status)
	w.Write(body.Bytes()) // an error means that the client has gone
}
