package commons

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// A node sends a blank line every 15 seconds, so a connection that is silent for longer than this is dead.
const longestSilence = 40 * time.Second

// Stream is an open stream. It is not reopened if its connection breaks.
type Stream[Item any] struct {
	response *http.Response
	lines    *bufio.Reader
	release  func()
	end      error
}

// Open calls a streaming endpoint such as "event/Consume". The stream lasts until ctx ends or Close is called.
func Open[Item any](ctx context.Context, client *Client, endpoint string, request any) (*Stream[Item], error) {
	call, err := newOutgoing(client.prefix+endpoint, request, nil)
	if err != nil {
		return nil, err
	}
	// A stream has no stored reply, so a retry would run its code again.
	call.requestID = ""
	call.onlyOnce = call.onlyOnce || runsFunction.MatchString(endpoint)
	var stream *Stream[Item]
	err = client.send(ctx, call, func(response *http.Response, release func()) *Error {
		stream = &Stream[Item]{response: response, lines: bufio.NewReader(response.Body), release: release}
		return nil
	})
	return stream, err
}

// Next waits for an item. It returns io.EOF at the stream's normal end, and otherwise an *Error.
func (s *Stream[Item]) Next() (Item, error) {
	var item Item
	if s.end == nil {
		s.end = s.read(&item)
	}
	if s.end != nil {
		s.Close()
	}
	return item, s.end
}

// Close ends the stream. Another goroutine may call it while Next waits.
func (s *Stream[Item]) Close() {
	s.release()
}

func (s *Stream[Item]) read(item *Item) error {
	for {
		timer := time.AfterFunc(longestSilence, s.Close)
		line, err := s.lines.ReadBytes('\n')
		timer.Stop()
		if err == io.EOF {
			if len(line) == 0 {
				return io.EOF
			}
			if int64(len(line)) == s.response.ContentLength && json.Valid(line) {
				return clientError(badAnswer, Ran, errors.New("the endpoint is not a stream: use Call"))
			}
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return clientError(noAnswer, Unknown, fmt.Errorf("the stream broke: %w", err))
		}
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if failure := nodeError(line, s.response); failure != nil {
			return failure
		}
		if err := decode(line, item); err != nil {
			return clientError(badAnswer, Ran, fmt.Errorf("an item does not fit %T: %w", *item, err))
		}
		return nil
	}
}
