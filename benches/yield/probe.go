// Package probe tells the yardstick what happens inside a server. README.md describes the method.
package probe

import (
	"bytes"
	"crypto/sha256"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"
)

// The only folder of the machine that a node sees as it is. Crash states take back all files that a server writes, and a search
// would take lines in the log for moments. listen.py must use the same path.
const sockets = "/var/cache/schism/images/.probes-"

type subject struct {
	topic  string
	number uint64
}

var (
	// The process of schism that owns this lab. It stands for the cluster.
	owner = findOwner()
	said  sync.Map
	armed sync.Map

	mutex    sync.Mutex
	notes    = map[subject][]string{}
	counters = map[int][]uint32{}
	blocks   int
)

// Near reports a step towards a bug.
func Near(bug string, happened bool) {
	if happened {
		once("near " + bug)
	}
}

// Fired reports that a bug has happened.
func Fired(bug string, happened bool) {
	if happened {
		once("near " + bug)
		once("fired " + bug)
	}
}

// Armed returns whether this cluster has a bug that is put back in one cluster of three. All its nodes get the same answer.
func Armed(bug string) bool {
	answer, known := armed.Load(bug)
	if !known {
		answer = sha256.Sum256([]byte(owner + " " + bug))[0]%3 == 0
		armed.Store(bug, answer)
	}
	return answer.(bool)
}

// Note keeps a text for another probe of this process.
func Note(topic string, number uint64, text string) {
	mutex.Lock()
	defer mutex.Unlock()
	notes[subject{topic, number}] = append(notes[subject{topic, number}], text)
}

// Notes returns what Note has kept.
func Notes(topic string, number uint64) []string {
	mutex.Lock()
	defer mutex.Unlock()
	return notes[subject{topic, number}]
}

// Cover registers the counters of the blocks of a file, which are numbered from first on.
func Cover(first int, ofFile []uint32) {
	mutex.Lock()
	defer mutex.Unlock()
	counters[first] = ofFile
	if end := first + len(ofFile); end > blocks {
		blocks = end
	}
}

func findOwner() string {
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	if found := regexp.MustCompile(`upperdir=\S*/run-(\d+)-`).FindSubmatch(mounts); found != nil {
		return string(found[1])
	}
	return "0"
}

func once(event string) {
	if _, again := said.LoadOrStore(event, true); !again {
		send(event)
	}
}

// send returns only when the message is out of this process, because the bug may be about to end it.
func send(message string) {
	program, _ := os.Executable()
	socket, err := net.Dial("unixgram", sockets+filepath.Base(program))
	if err != nil {
		return
	}
	defer socket.Close()
	socket.SetWriteDeadline(time.Now().Add(2 * time.Second))
	socket.Write([]byte(owner + " " + message))
}

// reached returns one bit for each block.
func reached() []byte {
	mutex.Lock()
	defer mutex.Unlock()
	bits := make([]byte, blocks/8+1)
	for first, ofFile := range counters {
		for i, count := range ofFile {
			if count > 0 {
				bits[(first+i)/8] |= 1 << ((first + i) % 8)
			}
		}
	}
	return bits
}

func init() {
	go func() {
		var told []byte
		for range time.Tick(250 * time.Millisecond) {
			if bits := reached(); !bytes.Equal(bits, told) {
				send("blocks " + string(bits))
				told = bits
			}
		}
	}()
}
