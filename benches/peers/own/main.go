// Command own compares the steps that schism and Porcupine need with models that neither of them knows, and times a model in Python.
// It prints tables in Markdown.
//
//	go run -C benches/peers ./own [-only steps|python] SCHISM [OTHER-SCHISM...]
//
// A step is one question to the model; those for schism's proof count too. The paths must be absolute. Further programs take part only
// in the timing. The exit code is 1 if a verdict is wrong, if schism has none where Porcupine has one, or if it needs more than half
// of Porcupine's steps in sum.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	// The steps after which each side gives up.
	limit = 200_000
	// The time after which schism is stopped.
	patience = 5 * time.Minute
	seeds    = 3
	none     = "none"
)

// The cases of a row or of a sum.
type tally struct {
	cases, ourVerdicts, theirVerdicts int
	// The steps in the cases that Porcupine decides.
	ours, theirs int
}

func (t *tally) add(ours, theirs result) {
	t.cases++
	if ours.verdict != none {
		t.ourVerdicts++
	}
	if theirs.verdict != none {
		t.theirVerdicts++
		t.ours += ours.steps
		t.theirs += theirs.steps
	}
}

type result struct {
	verdict string
	steps   int
}

func (r result) String() string {
	return fmt.Sprintf("%s, %d", r.verdict, r.steps)
}

func main() {
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	if name := os.Getenv(modelVariable); name != "" {
		return serve(name)
	}
	only := flag.String("only", "", "steps or python")
	flag.Parse()
	if flag.NArg() == 0 || !slices.Contains([]string{"", "steps", "python"}, *only) {
		return errors.New("usage: own [-only steps|python] SCHISM [OTHER-SCHISM...]")
	}
	dir, err := os.MkdirTemp("", "schism-peers")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if *only != "python" {
		err = compare(flag.Arg(0), dir)
	}
	if *only != "steps" {
		err = errors.Join(err, timePython(flag.Args(), dir))
	}
	return err
}

func compare(program, dir string) error {
	fmt.Println("| model | history | unknown | seed | schism | Porcupine |\n|---|---|---|---|---|---|")
	sums := make([]tally, len(models)+1)
	var missed error
	for at, m := range models {
		for _, truth := range []string{"pass", "fail"} {
			for _, percent := range []int{0, 1, 4, 10} {
				for seed := range uint64(seeds) {
					spans := simulate(m, seed, 500, percent)
					if truth == "fail" {
						spans = spans[:200]
						falsify(m, spans)
					}
					ours, err := bySchism(program, dir, m, spans)
					if err != nil {
						return err
					}
					theirs := byPorcupine(m, spans)
					row := fmt.Sprintf("| %s | %s | %d %% | %d | %v | %v |", m.name, truth, percent, seed, ours, theirs)
					fmt.Println(row)
					if ours.verdict != truth && (ours.verdict != none || theirs.verdict != none) || theirs.verdict != truth && theirs.verdict != none {
						missed = errors.Join(missed, fmt.Errorf("a verdict is wrong or missing: %s", row))
					}
					sums[at].add(ours, theirs)
					sums[len(models)].add(ours, theirs)
				}
			}
		}
	}
	fmt.Println("\n| model | histories | verdicts of schism | verdicts of Porcupine | steps of schism | steps of Porcupine | ratio |\n|---|---|---|---|---|---|---|")
	for at, t := range sums {
		name := "all"
		if at < len(models) {
			name = models[at].name
		}
		ratio := float64(t.ours) / float64(t.theirs)
		fmt.Printf("| %s | %d | %d | %d | %d | %d | %.2f |\n", name, t.cases, t.ourVerdicts, t.theirVerdicts, t.ours, t.theirs, ratio)
	}
	if all := sums[len(models)]; all.ours*2 > all.theirs {
		missed = errors.Join(missed, errors.New("schism needs more than half of Porcupine's steps"))
	}
	return missed
}

func bySchism(program, dir string, m model, spans []span) (result, error) {
	history, count := filepath.Join(dir, "history.jsonl"), filepath.Join(dir, "count")
	self, err := os.Executable()
	err = errors.Join(err, write(history, spans, func(s span) any { return s.Value }), os.WriteFile(count, nil, 0o644))
	if err != nil {
		return result{}, err
	}
	run, err := check(program, []string{modelVariable + "=" + m.name, countVariable + "=" + count}, history, "--model", self, "--keys", "none")
	if err != nil {
		return result{}, err
	}
	steps, err := os.ReadFile(count)
	return result{run.verdict, len(steps)}, err
}

type checked struct {
	verdict string
	// The time that passed, and the processor time of schism and its model.
	took, busy time.Duration
}

// Runs `schism check`.
func check(program string, variables []string, args ...string) (checked, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	command := exec.CommandContext(ctx, program, append([]string{"check"}, args...)...)
	command.Env = append(os.Environ(), variables...)
	began := time.Now()
	said, err := command.CombinedOutput()
	verdict, isKnown := map[int]string{0: "pass", 1: "fail", 3: none, 4: none}[command.ProcessState.ExitCode()]
	if ctx.Err() != nil {
		verdict = none
	} else if !isKnown {
		return checked{}, fmt.Errorf("%s: %w: %s", program, err, said)
	}
	return checked{verdict, time.Since(began), command.ProcessState.UserTime() + command.ProcessState.SystemTime()}, nil
}

// A call of unknown outcome returns after all others, with any result. If it only observes, it is left out, as schism does.
func byPorcupine(m model, spans []span) result {
	var history []porcupine.Operation
	for _, s := range spans {
		if s.unknown && slices.Contains(m.observes, s.F) {
			continue
		} else if s.unknown {
			s.end = never
		}
		history = append(history, porcupine.Operation{Input: s, Call: s.start, Return: s.end})
	}
	steps := 0
	isLegal := porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return m.initial },
		Step: func(state, input, _ any) (bool, any) {
			// Beyond the limit, refusing every call ends the search.
			if steps++; steps > limit {
				return false, state
			}
			s := input.(span)
			next, returned := m.apply(state.([]int64), s.call)
			return s.unknown || returned == s.returned, next
		},
		Equal: func(a, b any) bool { return slices.Equal(a.([]int64), b.([]int64)) },
		Hash: func(state any) (hash uint64) {
			for _, n := range state.([]int64) {
				hash = (hash + uint64(n) + 1) * 0x9e3779b97f4a7c15
			}
			return hash
		},
	}, history)
	switch {
	case steps > limit:
		return result{none, limit}
	case isLegal:
		return result{"pass", steps}
	}
	return result{"fail", steps}
}
