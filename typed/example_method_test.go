package typed_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/typed"
)

type Cart struct{ Apples int }

var (
	ErrNoCart = errors.New("no such cart")
	getCart   = typed.Method[string, Cart]{Topic: "carts.get", Errors: []error{ErrNoCart}}
)

// Alice holds the carts, and Bob asks her for two of them.
func ExampleMethod() {
	ctx := context.Background()
	alice, err := hearsay.Start(ctx, hearsay.Config{Name: "alice", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Shutdown(ctx)
	carts := map[string]Cart{"ann": {Apples: 3}} // calls run concurrently, so a map that changes would need a lock
	getCart.Handle(ctx, alice, func(_ context.Context, user string) (Cart, error) {
		cart, found := carts[user]
		if !found {
			return Cart{}, fmt.Errorf("user %s: %w", user, ErrNoCart)
		}
		return cart, nil
	})

	bob, err := hearsay.Start(ctx, hearsay.Config{
		Name: "bob", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Seeds: []string{alice.Self().Addr.String()},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Shutdown(ctx)
	if err := bob.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	for _, user := range []string{"ann", "joe"} {
		switch cart, err := getCart.Call(ctx, bob, alice.Self().ID, user); {
		case errors.Is(err, ErrNoCart):
			fmt.Println(user, "has no cart")
		case err != nil:
			fmt.Println(err)
		default:
			fmt.Println(user, "has", cart.Apples, "apples")
		}
	}
	// Output:
	// ann has 3 apples
	// joe has no cart
}
