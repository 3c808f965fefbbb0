package schema

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/registry"
)

// OpenForDryRun is like OpenWithoutRegistering, but needs no registry if all schemas are files.
func (f *Flags) OpenForDryRun(ctx context.Context, factory *cli.Factory, cluster *connect.Flags, topic string, to *input.Options) error {
	if f.needsRegistry() || f.Registry.isNamed(factory, cluster) {
		_, err := f.OpenWithoutRegistering(ctx, factory, cluster, topic, to)
		for _, of := range f.givenSchemas() {
			if e, ok := (*encoderFieldOf(to, of.key)).(*encoder); ok && e.hasNewImports {
				fmt.Fprintf(factory.IO.Notes(), "omnibus: the registry cannot tell whether %s is compatible before it has its imports\n", of.text)
			}
		}
		return err
	}

	client, err := registry.New(registry.Config{URLs: []string{embeddedURL}, Transport: emptyRegistry{}})
	if err != nil {
		return cli.UsageError(err)
	}
	if _, err := f.openWith(ctx, &registryClient{Client: client}, topic, to, registerDryRun); err != nil {
		return err
	}
	fmt.Fprintln(factory.IO.Notes(), "omnibus: checking against the schema file only; with --registry, the registry is asked whether it would accept the schema")
	return nil
}

// needsRegistry reports whether some schema is not a file.
func (f *Flags) needsRegistry() bool {
	return slices.ContainsFunc(f.givenSchemas(), func(of givenSchema) bool {
		wanted, err := parseSpec(of.flag, of.text)
		return err != nil || wanted.file == ""
	})
}

// emptyRegistry is a registry without schemas. It needs no connection.
type emptyRegistry struct{}

// RoundTrip implements http.RoundTripper.
func (emptyRegistry) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
}
