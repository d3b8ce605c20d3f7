// Serves the package `prices`. The item of a quote chooses what goes wrong.
package main

import (
	"commons"
	"commons/wallet"
	"context"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

type price struct {
	Cents  any    `json:"cents,omitempty"`
	Worker string `json:"worker"`
}

// connect returns a client that tries the addresses in `first` before those of the nodes.
func connect(first ...string) *commons.Client {
	urls := append(first, strings.Split(os.Getenv("COMMONS_URL"), ",")...)
	client, err := commons.New(commons.Options{URLs: urls, Token: os.Getenv("COMMONS_TOKEN")})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func quote(_ context.Context, request struct{ Item string }, _ commons.Invocation) (any, error) {
	switch request.Item {
	case "none":
		return nil, &commons.Refusal{Reason: "unknown_item", Detail: "Sold out.", RetryAfterMs: 1500, Data: map[string]any{"left": 0}}
	case "undeclared":
		return nil, &commons.Refusal{Reason: "undeclared"}
	case "crash":
		panic("broken scales")
	case "misfit":
		return price{Cents: "many"}, nil
	case "list":
		return []int{1}, nil
	case "huge":
		return price{1, strings.Repeat("x", 3<<20)}, nil
	case "stop":
		syscall.Kill(os.Getpid(), syscall.SIGTERM)
		time.Sleep(time.Second)
	}
	return price{100, "go"}, nil
}

func main() {
	client := connect()
	pay := func(ctx context.Context, request struct{ Order string }, call commons.Invocation) (price, error) {
		credit := wallet.CreditRequest{ID: commons.Ptr("till"), Amount: 1, Reference: request.Order}
		_, err := wallet.On(client.Inside("shop-prices.host")).Credit(ctx, credit, commons.RequestID(call.ID+".credit"))
		if request.Order == "die in go" {
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
		return price{Worker: "go"}, err
	}
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	handlers := map[string]commons.Handler{"Quote": commons.Handle(quote), "Pay": commons.Handle(pay)}
	if err := client.Serve(ctx, commons.Service{Name: "shop-prices", Handlers: handlers, Concurrency: 2}); err != nil {
		log.Fatal(err)
	}
}
