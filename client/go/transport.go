package commons

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	firstPause     = 50 * time.Millisecond
	longestPause   = 2 * time.Second
	defaultTimeout = 30 * time.Second
	// These are the longest deadlines that a node accepts for an ordinary call, and for one that runs a function.
	longestCall     = 60 * time.Second
	longestFunction = 960 * time.Second
	// A node looks for a worker for two seconds. A retry with less time would turn no_worker into an unknown outcome.
	workerSearch = 3 * time.Second
)

// runsFunction matches `function.Call`, and the endpoints of installations, whose names have a hyphen.
var runsFunction = regexp.MustCompile(`(^|\.)(function/Call$|\w*-[\w-]*/)`)

// A receiver takes a response with the status 200. It must call release once it has finished with the body.
type receiver func(response *http.Response, release func()) *Error

// send repeats a call until a node answers it or its time is up.
func (c *Client) send(ctx context.Context, call outgoing, receive receiver) error {
	deadline, isGiven := ctx.Deadline()
	if !isGiven {
		deadline = time.Now().Add(defaultTimeout)
	}
	share := time.Until(deadline)
	if len(c.options.URLs) > 1 && !call.onlyOnce {
		// A node that hangs must leave time for another.
		share /= 2
	}
	known := NotRun
	for pause := firstPause; ; pause = shorter(2*pause, longestPause) {
		wait := shorter(share, time.Until(deadline))
		// A function outlasts an attempt, and the next one waits for it. Only a deadline that was given ends it.
		work := longestFunction
		if !runsFunction.MatchString(call.endpoint) {
			wait = shorter(wait, longestCall)
			work = wait
		} else if isGiven {
			work = shorter(work, time.Until(deadline))
		}
		index := c.current.Load()
		failure := c.attempt(ctx, c.options.URLs[index], call, wait, work, receive)
		if failure == nil {
			return nil
		}
		// NotRun describes only this attempt. An earlier one may have run.
		if known != Ran && failure.Outcome != NotRun {
			known = failure.Outcome
		}
		failure.Outcome, failure.RequestID = known, call.requestID
		if !isTemporary(failure) {
			return failure
		}
		c.current.Store((index + 1) % int32(len(c.options.URLs)))
		delay := time.Duration(failure.RetryAfterMs)*time.Millisecond + pause/2 + time.Duration(rand.Int63n(int64(pause/2)))
		needed := delay
		if !isGiven && failure.Reason == "no_worker" {
			needed += workerSearch
		}
		if needed >= time.Until(deadline) || call.onlyOnce && known != NotRun {
			return failure
		}
		if !sleep(ctx, delay) {
			failure.cause = ctx.Err()
			return failure
		}
	}
}

// attempt sends a call to one node. The client waits for `wait`, and the node may spend `work` on the call.
func (c *Client) attempt(ctx context.Context, node string, call outgoing, wait, work time.Duration, receive receiver) *Error {
	var wasConnected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { wasConnected.Store(true) }}
	// A timeout in the context would also end a stream that has begun.
	attempt, cancel := context.WithCancel(httptrace.WithClientTrace(ctx, trace))
	timer := time.AfterFunc(wait, cancel)
	defer timer.Stop()
	response, err := c.post(attempt, node, call, work)
	if err != nil {
		cancel()
		if !timer.Stop() {
			err = fmt.Errorf("%s took more than %v: %w", node, wait.Round(time.Millisecond), context.DeadlineExceeded)
		}
		// Only the standard transport is known to report its connections.
		_, isTraced := c.options.HTTPClient.Transport.(*http.Transport)
		return networkError(err, wasConnected.Load() || !isTraced)
	}
	release := func() {
		cancel()
		response.Body.Close()
	}
	if response.StatusCode == http.StatusOK {
		return receive(response, release)
	}
	defer release()
	return responseError(node, response)
}

func (c *Client) post(ctx context.Context, node string, call outgoing, work time.Duration) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, node+"/v1/"+call.endpoint, bytes.NewReader(call.body))
	if err != nil {
		return nil, err
	}
	// Otherwise net/http itself would repeat a request that has an Idempotency-Key, and hide the first attempt.
	request.GetBody = nil
	request.Header.Set("Content-Type", "application/json")
	if work < time.Millisecond {
		work = time.Millisecond
	}
	request.Header.Set("Commons-Timeout-Ms", strconv.FormatInt(work.Milliseconds(), 10))
	if call.requestID != "" {
		request.Header.Set("Idempotency-Key", call.requestID)
	}
	if c.options.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.options.Token)
	}
	return c.options.HTTPClient.Do(request)
}

func networkError(err error, mayHaveArrived bool) *Error {
	if errors.As(err, &x509.UnknownAuthorityError{}) || errors.As(err, &x509.HostnameError{}) || errors.As(err, &x509.CertificateInvalidError{}) {
		return clientError(badCertificate, NotRun, err)
	}
	if mayHaveArrived {
		return clientError(noAnswer, Unknown, err)
	}
	return clientError(noAnswer, NotRun, err)
}

func responseError(node string, response *http.Response) *Error {
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if err != nil {
		return clientError(noAnswer, Unknown, err)
	}
	if failure := nodeError(body, response); failure != nil {
		return failure
	}
	status := response.StatusCode
	failure := clientError(badAnswer, Unknown, fmt.Errorf("HTTP %d from %s, but not from a node", status, node))
	failure.Code = status
	// A proxy answers with these statuses while its node is down or busy.
	if status >= 500 || status == 408 || status == 429 {
		failure.Reason = noAnswer
	}
	return failure
}

// sleep reports whether the time has passed before the context ended.
func sleep(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}
