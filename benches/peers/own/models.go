// The five models. Porcupine and schism ask the same functions.

package main

import (
	"math/rand/v2"
	"slices"
)

// A call: a function and its arguments.
type call struct {
	F     string  `json:"f"`
	Value []int64 `json:"value"`
}

// A deterministic object whose state is a list of numbers.
type model struct {
	name    string
	initial []int64
	// The function whose result a failing history falsifies.
	reads string
	// The functions that never change the state.
	observes []string
	// Returns a random call. No other call gets the number fresh.
	draw func(r *rand.Rand, fresh int64) call
	// Returns the next state and the result of a call. It does not change its arguments.
	apply func(state []int64, c call) ([]int64, int64)
}

func oneOf(r *rand.Rand, calls ...call) call {
	return calls[r.IntN(len(calls))]
}

func of(f string, value ...int64) call {
	return call{f, value}
}

var models = []model{
	{
		name: "register", initial: []int64{0}, reads: "read", observes: []string{"read"},
		draw: func(r *rand.Rand, _ int64) call {
			return oneOf(r, of("read"), of("write", r.Int64N(5)), of("cas", r.Int64N(5), r.Int64N(5)))
		},
		apply: func(state []int64, c call) ([]int64, int64) {
			switch {
			case c.F == "read":
				return state, state[0]
			case c.F == "write":
				return c.Value, 1
			case state[0] == c.Value[0]:
				return c.Value[1:], 1
			}
			return state, 0
		},
	},
	{
		// The first who books a free seat gets it.
		name: "seat", initial: []int64{0}, reads: "look", observes: []string{"look"},
		draw: func(r *rand.Rand, fresh int64) call {
			return oneOf(r, of("look"), of("book", fresh), of("cancel"))
		},
		apply: func(state []int64, c call) ([]int64, int64) {
			switch {
			case c.F == "look":
				return state, state[0]
			case c.F == "cancel":
				return []int64{0}, 1
			case state[0] == 0:
				return c.Value, 1
			}
			return state, 0
		},
	},
	{
		// A balance that cannot be overdrawn.
		name: "account", initial: []int64{0}, reads: "balance", observes: []string{"balance"},
		draw: func(r *rand.Rand, _ int64) call {
			return oneOf(r, of("balance"), of("deposit", 1+r.Int64N(9)), of("withdraw", 1+r.Int64N(9)))
		},
		apply: func(state []int64, c call) ([]int64, int64) {
			switch {
			case c.F == "balance":
				return state, state[0]
			case c.F == "deposit":
				return []int64{state[0] + c.Value[0]}, 1
			case state[0] >= c.Value[0]:
				return []int64{state[0] - c.Value[0]}, 1
			}
			return state, 0
		},
	},
	{
		// The length of a stream, and a hash of its records. An append returns the new length.
		name: "stream", initial: []int64{0, 0}, reads: "hash", observes: []string{"hash", "length"},
		draw: func(r *rand.Rand, fresh int64) call {
			records := slices.Repeat([]int64{fresh}, 1+r.IntN(3))
			return oneOf(r, of("hash"), of("length"), of("append", records...), of("append", records...))
		},
		apply: func(state []int64, c call) ([]int64, int64) {
			length, hash := state[0], state[1]
			if c.F == "hash" {
				return state, hash
			}
			for _, record := range c.Value {
				length, hash = length+1, hash*1_000_003+record
			}
			return []int64{length, hash}, length
		},
	},
	{
		// First in, first out. An empty queue returns 0.
		name: "queue", initial: []int64{}, reads: "take", observes: []string{},
		draw: func(r *rand.Rand, fresh int64) call {
			return oneOf(r, of("put", fresh), of("put", fresh), of("take"), of("take"), of("take"))
		},
		apply: func(state []int64, c call) ([]int64, int64) {
			switch {
			case c.F == "put":
				return slices.Concat(state, c.Value), 1
			case len(state) == 0:
				return state, 0
			}
			return state[1:], state[0]
		},
	},
}
