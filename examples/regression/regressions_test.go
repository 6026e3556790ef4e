// Runs each file in regressions/ with schism. See docs/guides/bugs.md.
// Use `go test -count=1 ./...`: Go's cache of results does not know that your database has changed.

package mydb

import (
	"os/exec"
	"path/filepath"
	"testing"
)

func TestRegressions(t *testing.T) {
	files, _ := filepath.Glob("regressions/*.yaml")
	if len(files) == 0 {
		t.Fatal("regressions/ is empty")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			out, err := exec.Command("schism", "run", file, "--repeat", "3", "--until-fail", "--quiet").CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		})
	}
}
