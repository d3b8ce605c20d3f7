package main

import (
	"commons"
	"commons/helloworld"
	"commons/wallet"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"
)

var ctx = context.Background()

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func expect(t *testing.T, err error, reason string, outcome commons.Outcome) *commons.Error {
	t.Helper()
	var failure *commons.Error
	if !errors.As(err, &failure) || failure.Reason != reason || failure.Outcome != outcome {
		t.Fatalf("expected %s with the outcome %s, but got %v", reason, outcome, err)
	}
	return failure
}

func TestAWriteWhoseReplyIsLostCountsOnce(t *testing.T) {
	node, _ := url.Parse(strings.Split(os.Getenv("COMMONS_URL"), ",")[0])
	statuses := make(chan int, 1)
	losesReplies := serve(t, func(_ http.ResponseWriter, request *http.Request) {
		reply := httptest.NewRecorder()
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(reply, request)
		statuses <- reply.Code
		panic(http.ErrAbortHandler)
	})
	badGateway := serve(t, func(reply http.ResponseWriter, _ *http.Request) { reply.WriteHeader(502) })
	reply, err := wallet.On(connect(losesReplies, badGateway)).Credit(ctx, wallet.CreditRequest{Amount: 1<<53 + 1, Reference: "tip"})
	if err != nil || reply.Balance != 1<<53+1 || <-statuses != 200 {
		t.Fatal(reply, err)
	}
}

func TestNilSlicesAndMapsAreSentAsEmptyOnes(t *testing.T) {
	type embedded struct{ Inner []int }
	type request struct {
		embedded
		List    []string
		Map     map[string]int
		Bytes   []byte
		Nested  []map[string]any
		Pointer *struct{ List []int }
		Absent  *[]int
		Raw     json.RawMessage
		Time    time.Time
		Omitted []int `json:",omitempty"`
		Skipped any   `json:"-"`
	}
	bodies := make(chan []byte, 1)
	records := serve(t, func(reply http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		bodies <- body
		fmt.Fprint(reply, "{}")
	})
	sent := &request{Nested: []map[string]any{nil, {"ids": []string(nil), "none": nil}}, Pointer: &struct{ List []int }{}}
	sent.Skipped = sent
	if _, err := commons.Call[any](ctx, connect(records), "shop-prices/Quote", sent); err != nil {
		t.Fatal(err)
	}
	expected := `{"Inner":[],"List":[],"Map":{},"Bytes":"","Nested":[{},{"ids":[],"none":null}],"Pointer":{"List":[]},` +
		`"Absent":null,"Raw":null,"Time":"0001-01-01T00:00:00Z"}`
	if body := string(<-bodies); body != expected || sent.List != nil || sent.Pointer.List != nil || sent.Nested[0] != nil {
		t.Fatal(body, sent)
	}
}

func TestErrorsSayWhetherTheCallRan(t *testing.T) {
	wallets := wallet.On(connect())
	debit := wallet.DebitRequest{Amount: 1 << 60, Reference: "rent"}
	_, err := wallets.Debit(ctx, debit, commons.RequestID("rent-1"))
	if failure := expect(t, err, "insufficient_credit", commons.Ran); failure.RequestID != "rent-1" || failure.TraceID == "" {
		t.Fatalf("%#v", failure)
	}
	_, err = wallets.Debit(ctx, debit, commons.RequestID(""))
	expect(t, err, "bad_request", commons.NotRun)
	debit.ID = commons.Ptr("")
	_, err = wallets.Debit(ctx, debit)
	expect(t, err, "bad_field", commons.NotRun)

	closed := httptest.NewServer(nil)
	hangs := serve(t, func(_ http.ResponseWriter, request *http.Request) {
		io.ReadAll(request.Body)
		<-request.Context().Done()
	})
	closed.Close()
	for address, outcome := range map[string]commons.Outcome{closed.URL: commons.NotRun, hangs: commons.Unknown} {
		client, _ := commons.New(commons.Options{URLs: []string{address}})
		brief, cancel := context.WithTimeout(ctx, time.Second)
		_, err = wallet.On(client).Debit(brief, debit)
		cancel()
		expect(t, err, "no_answer", outcome)
	}
}

func TestAStreamTellsItsEndFromABreak(t *testing.T) {
	breaks := serve(t, func(reply http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(reply, "\n{\"message\":\"Hello Ada\"}\n")
		reply.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	})
	end := func(client *commons.Client) error {
		stream, err := helloworld.On(client).Stream(ctx, helloworld.StreamRequest{Name: "Ada", Messages: 1})
		if err != nil {
			t.Fatal(err)
		}
		if item, err := stream.Next(); err != nil || item.Message != "Hello Ada" {
			t.Fatal(item, err)
		}
		_, err = stream.Next()
		return err
	}
	if err := end(connect()); err != io.EOF {
		t.Fatal(err)
	}
	expect(t, end(connect(breaks)), "no_answer", commons.Unknown)
}

func TestOpeningAnOrdinaryEndpointSaysThatItRan(t *testing.T) {
	stream, err := commons.Open[any](ctx, connect(), "helloworld/Call", helloworld.CallRequest{Name: "Ada"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = stream.Next()
	expect(t, err, "bad_answer", commons.Ran)
}
