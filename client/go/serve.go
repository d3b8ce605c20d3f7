package commons

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"sync"
	"time"
)

const (
	reconnectPause = 250 * time.Millisecond
	// A node sends a worker an item every five seconds.
	heartbeatTimeout = 15 * time.Second
	replyTimeout     = 6 * time.Second
)

// Invocation describes the call that a handler serves. Its deadline is that of the handler's context.
type Invocation struct {
	// ID is the same in every attempt. A handler can run twice, so give each write a request id such as ID + ".credit".
	ID string `json:"id"`
	// User is the end user who calls, or nil for any other caller.
	User *User `json:"user"`
}

// User is an end user who is signed in.
type User struct {
	ID          string `json:"id"`
	Email       string `json:"email"`
	Verified    bool   `json:"verified"`
	ProvedEmail string `json:"proved_email"`
}

// A Refusal is an error that the endpoint declares. For any other error of a handler, the caller gets 500.
type Refusal struct {
	Reason       string         `json:"reason"`
	Detail       string         `json:"detail,omitempty"`
	RetryAfterMs uint32         `json:"retry_after_ms,omitempty"`
	Data         map[string]any `json:"data,omitempty"`
}

func (r *Refusal) Error() string {
	return r.Reason + ": " + r.Detail
}

// A Handler serves one endpoint. Make it with Handle.
type Handler func(ctx context.Context, request json.RawMessage, call Invocation) (any, error)

// Handle makes a Handler of a function with its own types.
func Handle[Request, Reply any](handle func(context.Context, Request, Invocation) (Reply, error)) Handler {
	return func(ctx context.Context, text json.RawMessage, call Invocation) (any, error) {
		var request Request
		if err := decode(text, &request); err != nil {
			return nil, fmt.Errorf("the request does not fit %T: %w", request, err)
		}
		return handle(ctx, request, call)
	}
}

// Service is what a worker serves.
type Service struct {
	// Name is the name of the installation.
	Name string
	// Handlers has a handler under the declared name of each endpoint.
	Handlers map[string]Handler
	// Concurrency is the number of calls that the worker takes at once. The default is 1.
	Concurrency int
}

// Serve answers calls until ctx ends, finishes those that it has taken, and returns nil. It reconnects for as long as
// that takes, and returns an *Error only if the cluster refuses the worker.
func (c *Client) Serve(ctx context.Context, service Service) error {
	var running sync.WaitGroup
	defer running.Wait()
	for ctx.Err() == nil {
		err := c.serveStream(ctx, service, &running)
		if err != io.EOF && ctx.Err() == nil {
			if !workerMayRetry(err) {
				return err
			}
			c.options.Logf("commons: the worker reconnects: %v", err)
		}
		sleep(ctx, reconnectPause)
	}
	return nil
}

func workerMayRetry(err error) bool {
	var failure *Error
	return isTemporary(err) || errors.As(err, &failure) && (failure.Code >= 500 || failure.Code == 429 || failure.Reason == "account_suspended")
}

// An assignment is an item of `package.Serve`. Without an endpoint, it is a heartbeat with the worker's own ticket.
type assignment struct {
	Invocation
	Ticket   string          `json:"ticket"`
	Endpoint string          `json:"endpoint"`
	Request  json.RawMessage `json:"request"`
	TimeMs   int64           `json:"time_ms"`
}

// An answer is a request of `package.Reply`.
type answer struct {
	Ticket   string          `json:"ticket"`
	Response json.RawMessage `json:"response,omitempty"`
	Refusal  *Refusal        `json:"error,omitempty"`
	Crash    string          `json:"crash,omitempty"`
	Drain    bool            `json:"drain,omitempty"`
}

// serveStream registers once, and returns the error that ends the stream.
func (c *Client) serveStream(stop context.Context, service Service, running *sync.WaitGroup) error {
	// The stream outlasts `stop`, because the node ends it once the worker has answered its calls.
	open, disconnect := context.WithCancel(context.Background())
	defer disconnect()
	ownTicket := make(chan string, 1)
	go func() {
		select {
		case <-open.Done():
		case <-stop.Done():
			if len(ownTicket) == 0 || c.reply(open, answer{Ticket: <-ownTicket, Drain: true}) != nil {
				disconnect()
			}
		}
	}()
	stream, err := Open[assignment](open, c, "package/Serve", registration(service))
	if err != nil {
		return err
	}
	silence := time.AfterFunc(heartbeatTimeout, disconnect)
	defer silence.Stop()
	for isFirst := true; ; isFirst = false {
		item, err := stream.Next()
		if err != nil {
			return err
		}
		silence.Reset(heartbeatTimeout)
		if isFirst {
			ownTicket <- item.Ticket
		}
		if item.Endpoint == "" {
			continue
		}
		running.Add(1)
		go func() {
			defer running.Done()
			// A call without an answer would keep its slot for as long as the stream lasts.
			if c.serveCall(open, service.Handlers[item.Endpoint], item) != nil {
				disconnect()
			}
		}()
	}
}

func registration(service Service) map[string]any {
	endpoints := []string{}
	for name := range service.Handlers {
		endpoints = append(endpoints, name)
	}
	host, _ := os.Hostname()
	label := fmt.Sprintf("%.64s pid %d", host, os.Getpid())
	return map[string]any{"name": service.Name, "endpoints": endpoints, "concurrency": service.Concurrency, "label": label}
}

func (c *Client) serveCall(open context.Context, handler Handler, item assignment) error {
	result := answer{Ticket: item.Ticket}
	var err error
	result.Response, err = c.run(handler, item)
	if err == nil || errors.As(err, &result.Refusal) && result.Refusal != nil {
		if err = c.reply(open, result); err == nil {
			return nil
		}
	}
	c.options.Logf("commons: %s failed: %v", item.Endpoint, err)
	return c.reply(open, answer{Ticket: item.Ticket, Crash: fmt.Sprintf("error: %.1000v", err)})
}

func (c *Client) run(handler Handler, item assignment) (response []byte, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			c.options.Logf("%s", debug.Stack())
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(item.TimeMs)*time.Millisecond)
	defer cancel()
	reply, err := handler(ctx, item.Request, item.Invocation)
	if err != nil {
		return nil, err
	}
	return encodeObject(reply)
}

// reply repeats an answer until a node takes or refuses it, or until its stream has ended.
func (c *Client) reply(open context.Context, result answer) error {
	call, err := newOutgoing("package/Reply", result, nil)
	if err != nil {
		return err
	}
	call.requestID = ""
	for open.Err() == nil {
		ctx, cancel := context.WithTimeout(open, replyTimeout)
		err := c.send(ctx, call, readInto(&struct{}{}))
		cancel()
		if !workerMayRetry(err) {
			return err
		}
		sleep(open, reconnectPause)
	}
	return nil
}
