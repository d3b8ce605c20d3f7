package commons

import (
	"errors"
	"fmt"
	"net/http"
)

// Outcome says whether any attempt of a failed call ran.
type Outcome string

// After Unknown, call again with the same request id.
const (
	NotRun  Outcome = "not_run"
	Ran     Outcome = "ran"
	Unknown Outcome = "unknown"
)

// These are the reasons of the errors that no node reported.
const (
	noAnswer       = "no_answer"
	badAnswer      = "bad_answer"
	badCertificate = "bad_certificate"
	badRequest     = "bad_request"
)

// Error describes a call that failed, or that got no answer in time.
type Error struct {
	// Code is the HTTP status, or 0 if no node answered.
	Code int `json:"code"`
	// Reason is a stable code for programs, such as "insufficient_credit".
	Reason string `json:"reason"`
	// Detail is a message for people.
	Detail string `json:"detail"`
	// Hint is advice for people, if there is any.
	Hint string `json:"hint"`
	// Outcome says whether any attempt ran.
	Outcome Outcome `json:"outcome"`
	// Source is "service", "cluster" or "client".
	Source string `json:"source"`
	// RetryAfterMs is the time after which a retry may succeed, or 0 if that is unknown.
	RetryAfterMs int64 `json:"retry_after_ms"`
	// FailedAt names the refused part of the request, if it is known.
	FailedAt map[string]any `json:"failed_at"`
	// Data is the object that a declared endpoint has added to its refusal, if any.
	Data map[string]any `json:"data"`
	// RequestID is the id under which the call was sent.
	RequestID string `json:"-"`
	// TraceID is the id under which `commons requests` finds the last attempt.
	TraceID string `json:"-"`
	cause   error
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s: %s (outcome: %s)", e.Reason, e.Detail, e.Outcome)
}

// Unwrap returns the error of the network or the context, if that ended the call.
func (e *Error) Unwrap() error {
	return e.cause
}

// Reason returns the reason of an *Error, and "" for any other error.
func Reason(err error) string {
	var failure *Error
	if errors.As(err, &failure) {
		return failure.Reason
	}
	return ""
}

// isTemporary reports whether the same call may succeed later or on another node.
func isTemporary(err error) bool {
	var failure *Error
	if !errors.As(err, &failure) {
		return false
	}
	if failure.Source == "client" {
		return failure.Reason == noAnswer
	}
	code := failure.Code
	return failure.Source == "cluster" && (code == 408 || code == 429 || code == 503 || code == 504)
}

func clientError(reason string, outcome Outcome, cause error) *Error {
	return &Error{Reason: reason, Detail: cause.Error(), Outcome: outcome, Source: "client", cause: cause}
}

// nodeError returns the error in a body or in a line of a stream, or nil if that is not a node's error object.
func nodeError(text []byte, response *http.Response) *Error {
	failure := &Error{TraceID: response.Header.Get("Commons-Trace-Id")}
	if decode(text, failure) != nil || failure.Code == 0 || failure.Reason == "" || failure.Outcome == "" || failure.Source == "" {
		return nil
	}
	return failure
}
