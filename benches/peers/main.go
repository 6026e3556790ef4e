// Command peers checks register histories for linearizability with Porcupine, and prints how long each check took. It is the
// baseline for benchmarks of `schism check`, which does the same job with its own engines: see ./run.
//
//	peers [-timeout 60s] FILE...
//
// Each file has one of three formats:
//   - Jepsen's EDN, with one op map on each line (an op's :value is a plain value or a [key value] pair);
//   - Porcupine's key-value history, with the key under :key;
//   - Jepsen's log.
//
// For each file, the command prints a line: file, verdict, seconds to read, seconds to check, and the peak resident memory of this
// process so far in MB.
//
// A history has the same meaning as in schism. Failed calls did not happen. A call with an unknown outcome may take effect at any
// later moment, so its return is placed at the end of the history. In EDN, registers start at 0, and a read that returns nil
// carries no information. In logs, registers start empty, and a read that returns nil saw an empty register.
package main

import (
	"flag"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

func main() {
	timeout := flag.Duration("timeout", time.Minute, "time limit for checking one file")
	flag.Parse()
	for _, path := range flag.Args() {
		began := time.Now()
		history, err := read(path)
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", path, err)
			os.Exit(2)
		}
		took := time.Since(began)
		began = time.Now()
		result := porcupine.CheckEventsTimeout(history.model, history.events, *timeout)
		fmt.Printf("%s\t%s\t%.3f\t%.3f\t%d\n", path, word(result), took.Seconds(), time.Since(began).Seconds(), peak()>>20)
	}
}

func word(result porcupine.CheckResult) string {
	switch result {
	case porcupine.Ok:
		return "pass"
	case porcupine.Illegal:
		return "fail"
	default:
		return "unknown"
	}
}

func peak() int64 {
	var usage syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &usage) != nil {
		return 0
	}
	return usage.Maxrss << 10
}
