// Times the check of a long history by a model in Python.

package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// A register in the form of the model that `schism new --model python` writes: every write has its own value.
var plainRegister = model{
	initial: []int64{0},
	draw: func(r *rand.Rand, fresh int64) call {
		return oneOf(r, of("read"), of("write", fresh))
	},
	apply: models[0].apply,
}

// Lets each program judge the same histories with the model that it writes itself. Of runs under ten seconds, the best of three counts.
func timePython(programs []string, dir string) error {
	fmt.Println("\n| 20,000 calls, model in Python | program | verdict | time | processor time |\n|---|---|---|---|---|")
	for _, percent := range []int{0, 1} {
		history := filepath.Join(dir, "long.jsonl")
		scalar := func(s span) any {
			if s.F == "read" {
				return nil
			}
			return s.Value[0]
		}
		if err := write(history, simulate(plainRegister, 0, 20_000, percent), scalar); err != nil {
			return err
		}
		for _, program := range programs {
			folder, err := os.MkdirTemp(dir, "")
			if err != nil {
				return err
			}
			create := exec.Command(program, "new", "register", "--model", "python")
			create.Dir = folder
			if err := create.Run(); err != nil {
				return fmt.Errorf("%s new: %w", program, err)
			}
			var runs []checked
			for len(runs) == 0 || len(runs) < 3 && runs[0].took < 10*time.Second {
				run, err := check(program, nil, history, "--model", filepath.Join(folder, "register.py"), "--initial", "0")
				if err != nil {
					return err
				}
				runs = append(runs, run)
			}
			best := slices.MinFunc(runs, func(a, b checked) int { return cmp.Compare(a.took, b.took) })
			fmt.Printf("| %d %% unknown | %s | %s | %.2f s | %.2f s |\n", percent, program, best.verdict, best.took.Seconds(), best.busy.Seconds())
		}
	}
	return nil
}
