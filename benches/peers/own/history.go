// Simulates clients of a model's object, and writes their history.

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"math/rand/v2"
	"os"
	"slices"
)

const (
	clients = 5
	never   = math.MaxInt64
)

// A call with its times, which differ from those of all other calls.
type span struct {
	call
	start, effect, end int64
	unknown            bool
	returned           int64
}

// Returns the calls in the order of their starts. Of those with an unknown outcome, half take effect in time, a tenth late, and the
// rest never.
func simulate(m model, seed uint64, calls, percentUnknown int) []span {
	r := rand.New(rand.NewPCG(seed, uint64(percentUnknown)))
	spans := make([]span, calls)
	now := make([]int64, clients)
	for i := range spans {
		client := slices.Index(now, slices.Min(now))
		start := now[client] + 1 + r.Int64N(20)
		effect := start + 1 + r.Int64N(200)
		now[client] = effect + 1 + r.Int64N(200)
		distinct := func(time int64) int64 { return time*int64(calls) + int64(i) }
		s := span{call: m.draw(r, int64(i+1)), start: distinct(start), effect: distinct(effect), end: distinct(now[client])}
		s.unknown = r.IntN(100) < percentUnknown
		if fate := r.IntN(10); s.unknown && fate < 4 {
			s.effect = never
		} else if s.unknown && fate == 4 {
			s.effect = distinct(effect + r.Int64N(3000))
		}
		spans[i] = s
	}
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.effect, b.effect) })
	state := m.initial
	for i := range spans {
		if spans[i].effect != never {
			state, spans[i].returned = m.apply(state, spans[i].call)
		}
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	return spans
}

// Gives a read in the middle of a history a result that no state has.
func falsify(m model, spans []span) {
	later := spans[len(spans)/2:]
	later[slices.IndexFunc(later, func(s span) bool { return s.F == m.reads && !s.unknown })].returned = -1
}

// Writes a history as JSON lines. argument returns the value of an invocation.
func write(path string, spans []span, argument func(span) any) error {
	type line struct {
		Process int    `json:"process"`
		Type    string `json:"type"`
		F       string `json:"f"`
		Value   any    `json:"value"`
		Time    int64  `json:"time"`
	}
	var lines []line
	for i, s := range spans {
		end := line{i, "ok", s.F, s.returned, s.end}
		if s.unknown {
			end.Type, end.Value = "info", nil
		}
		lines = append(lines, line{i, "invoke", s.F, argument(s), s.start}, end)
	}
	slices.SortFunc(lines, func(a, b line) int { return cmp.Compare(a.Time, b.Time) })
	var text bytes.Buffer
	for _, l := range lines {
		if err := json.NewEncoder(&text).Encode(l); err != nil {
			return err
		}
	}
	return os.WriteFile(path, text.Bytes(), 0o644)
}
