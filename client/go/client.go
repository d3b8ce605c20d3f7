// Package commons is the Go client of Commons. Each built-in service has its types in a package below this one.
package commons

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
)

// A host that is switched off does not refuse connections, and must not take the whole time of a call.
const connectTimeout = 5 * time.Second

var (
	visibleASCII = regexp.MustCompile(`^[!-~]*$`)
	endpointPath = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*/\w+$`)
)

// Options are the settings of a client.
type Options struct {
	// URLs are the HTTP addresses of the nodes. The default is http://localhost:8080.
	URLs []string
	// Token is the API token, which only `commons dev` does not need.
	Token string
	// HTTPClient replaces the default one, for example to trust another CA. A Timeout in it would end streams.
	HTTPClient *http.Client
	// Logf gets warnings and the failures of handlers. The default is log.Printf.
	Logf func(format string, arguments ...any)
}

// Client calls one cluster. Goroutines can share it.
type Client struct {
	options Options
	// prefix precedes the name of each called service.
	prefix string
	// current is the index of the node that the next call tries first.
	current *atomic.Int32
}

// New returns a client without connecting yet.
func New(options Options) (*Client, error) {
	given := options.URLs
	if len(given) == 0 {
		given = []string{"http://localhost:8080"}
	}
	options.URLs = nil
	for _, address := range given {
		address = strings.TrimRight(strings.TrimSpace(address), "/")
		parts, err := url.Parse(address)
		isHTTP := err == nil && (parts.Scheme == "http" || parts.Scheme == "https")
		if !isHTTP || parts.Host == "" || parts.User != nil || strings.ContainsAny(address, "?#") {
			return nil, errors.New("URLs: each must begin with http:// or https://, and have no user name or query")
		}
		options.URLs = append(options.URLs, address)
	}
	options.Token = strings.TrimSpace(options.Token)
	if !visibleASCII.MatchString(options.Token) {
		return nil, errors.New("Token: must consist of visible ASCII characters")
	}
	if options.HTTPClient == nil {
		options.HTTPClient = defaultHTTPClient()
	}
	if options.Logf == nil {
		options.Logf = log.Printf
	}
	return &Client{options: options, current: &atomic.Int32{}}, nil
}

// Inside returns a client for the services of an installation. With NAME.host, a worker reaches those of the host.
func (c *Client) Inside(installation string) *Client {
	inner := *c
	inner.prefix = installation + "."
	return &inner
}

func defaultHTTPClient() *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
			MaxIdleConnsPerHost: 64,
			IdleConnTimeout:     20 * time.Second,
		},
		// Following a redirect would turn the call into a GET without its fields.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// A CallOption changes one call.
type CallOption func(*outgoing)

// RequestID makes a write take effect once, even if another process repeats it. By default each call has a random id.
func RequestID(id string) CallOption {
	return func(call *outgoing) { call.requestID = id }
}

// Call calls an endpoint such as "shop-prices/Quote". It retries under one request id, on one node after another,
// until the deadline of ctx or else for 30 seconds. A call that fails returns an *Error.
func Call[Reply any](ctx context.Context, client *Client, endpoint string, request any, options ...CallOption) (Reply, error) {
	var reply Reply
	call, err := newOutgoing(client.prefix+endpoint, request, options)
	if err != nil {
		return reply, err
	}
	err = client.send(ctx, call, readInto(&reply))
	return reply, err
}

func readInto(reply any) receiver {
	return func(response *http.Response, release func()) *Error {
		defer release()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			return clientError(noAnswer, Unknown, err)
		}
		if err := decode(body, reply); err != nil {
			return clientError(badAnswer, Unknown, fmt.Errorf("the reply does not fit %T: %w", reply, err))
		}
		return nil
	}
}

// An outgoing call is what each attempt sends.
type outgoing struct {
	endpoint  string
	body      []byte
	requestID string
	// onlyOnce forbids a retry after an attempt that may have run.
	onlyOnce bool
}

func newOutgoing(endpoint string, request any, options []CallOption) (outgoing, error) {
	// The service `ai` stores no replies, so a retry would be paid for again.
	call := outgoing{endpoint: endpoint, onlyOnce: strings.Contains("."+endpoint, ".ai/")}
	var random [16]byte
	if _, err := rand.Read(random[:]); err != nil {
		return call, clientError(badRequest, NotRun, err)
	}
	call.requestID = hex.EncodeToString(random[:])
	for _, option := range options {
		option(&call)
	}
	var err error
	if !endpointPath.MatchString(endpoint) {
		err = fmt.Errorf("%q does not have the form SERVICE/Endpoint", endpoint)
	} else if call.requestID == "" || len(call.requestID) > 255 || !visibleASCII.MatchString(call.requestID) {
		err = errors.New("a request id must be 1 to 255 visible ASCII characters, without spaces")
	} else {
		call.body, err = encodeObject(request)
	}
	if err != nil {
		return call, clientError(badRequest, NotRun, err)
	}
	return call, nil
}
