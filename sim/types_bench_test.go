package sim

import (
	"fmt"
	"strconv"
	"testing"
	"time"
)

// Each write of a register leaves a deleted part, which waits for the dead member.
func BenchmarkRegisterBesideADeadMember(b *testing.B) {
	for _, writes := range []int{900, 9000} {
		lab := New(b, Options{Nodes: 4, Seed: 1})
		lab.Advance(10 * time.Second)
		lab.Kill(3)
		register, set := lab.Node(0).Facts("app").Register("leader"), lab.Node(0).Facts("app").Set("workers")
		put := func(b *testing.B) {
			if _, err := register.Put(b.Context(), "n0"); err != nil {
				b.Fatal(err)
			}
		}
		add := func(b *testing.B) {
			if _, err := set.Add(b.Context(), "n0"); err != nil {
				b.Fatal(err)
			}
		}
		for range writes {
			put(b)
			add(b)
			lab.Advance(100 * time.Millisecond)
		}
		b.Run(fmt.Sprint("Values after ", writes, " writes"), func(b *testing.B) {
			for b.Loop() {
				register.Values()
			}
		})
		// These add to the history, so give them a small count, such as -benchtime 200x.
		for name, write := range map[string]func(*testing.B){"Put": put, "Set.Add": add} {
			b.Run(fmt.Sprint(name, " after ", writes, " writes"), func(b *testing.B) {
				for b.Loop() {
					write(b)
				}
			})
		}
	}
}

func BenchmarkSetHas(b *testing.B) {
	for _, size := range []int{2000, 20_000} {
		lab := New(b, Options{Nodes: 1, Seed: 1})
		set := lab.Node(0).Facts("app").Set("users")
		for i := range size {
			if _, err := set.Add(b.Context(), "user-"+strconv.Itoa(i)); err != nil {
				b.Fatal(err)
			}
		}
		lab.Advance(time.Second)
		for _, element := range []string{"user-1234", "other", "user-"} {
			b.Run(fmt.Sprint(element, " among ", size), func(b *testing.B) {
				for b.Loop() {
					if set.Has(element) != (element == "user-1234") {
						b.Fatal("Has is wrong")
					}
				}
			})
		}
	}
}
