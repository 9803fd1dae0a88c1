package servers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// maxEndpoint limits the answer of an address server.
const maxEndpoint = 1 << 20

// Endpoint returns a source that reads the list from an address server. The answer has one
// server per line, like /nacos/serverlist of Nacos and Rollcall, which is also the default
// path. Empty lines and comments, which begin with #, are ignored.
func Endpoint(client *http.Client, address string) (Source, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("endpoint %q is not an http or https URL", address)
	}
	if u.Path == "" || u.Path == "/" {
		u.Path = "/nacos/serverlist"
	}
	return func(ctx context.Context) ([]string, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
		if err != nil {
			return nil, err
		}
		response, err := client.Do(request)
		if err != nil {
			return nil, err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return nil, fmt.Errorf("endpoint answered %d", response.StatusCode)
		}
		body, err := io.ReadAll(io.LimitReader(response.Body, maxEndpoint+1))
		if err != nil {
			return nil, err
		}
		if len(body) > maxEndpoint {
			return nil, errors.New("the answer of the endpoint is too long")
		}
		return lines(string(body)), nil
	}, nil
}

func lines(text string) []string {
	var entries []string
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		if line != "" {
			entries = append(entries, line)
		}
	}
	return entries
}
