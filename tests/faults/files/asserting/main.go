// A store of registers with assertions. It has a planted bug: after a restart, it numbers its log from 1 again.
//
// Usage: store ADDRESS DATA
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"sync"

	"github.com/antithesishq/antithesis-sdk-go/assert"
)

type entry struct {
	Number int
	Key    string
	Value  json.RawMessage
}

func main() {
	file, err := os.OpenFile(filepath.Join(os.Args[2], "log"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	var lock sync.Mutex
	values, last, next := map[string]json.RawMessage{}, 0, 1
	for entries := json.NewDecoder(file); entries.More(); {
		var old entry
		if err := entries.Decode(&old); err != nil {
			log.Fatal(err)
		}
		values[old.Key], last = old.Value, old.Number
	}
	assert.Sometimes(last == 0, "starts without data", nil)
	assert.Sometimes(last > 1e9, "the log is huge", nil)
	http.HandleFunc("GET /{key}", func(w http.ResponseWriter, r *http.Request) {
		lock.Lock()
		defer lock.Unlock()
		json.NewEncoder(w).Encode(map[string]any{"value": values[r.PathValue("key")]})
	})
	http.HandleFunc("PUT /{key}", func(w http.ResponseWriter, r *http.Request) {
		lock.Lock()
		defer lock.Unlock()
		written := entry{Number: next, Key: r.PathValue("key")}
		if err := json.NewDecoder(r.Body).Decode(&written.Value); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		assert.Always(next > last, "the numbers of the log grow", map[string]any{"next": next, "last": last})
		if err := json.NewEncoder(file).Encode(written); err != nil {
			log.Fatal(err)
		}
		values[written.Key], last, next = written.Value, next, next+1
		fmt.Fprint(w, "{}")
	})
	log.Fatal(http.ListenAndServe(os.Args[1], nil))
}
