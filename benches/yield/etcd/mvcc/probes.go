package mvcc

import (
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/probe"
)

// probeWatch is what the probes know of a watch.
type probeWatch struct {
	// The revision that the client asked for, and the last one that was sent.
	first, sent int64
	// Whether a snapshot has met the watch while its next revision was one that it had already sent.
	rewound bool
}

func probeSnapshot(w *watcher, revision int64) {
	w.probed.rewound = w.probed.rewound || w.minRev <= w.probed.sent
	probe.Near("15271", true)
	probe.Near("20221", w.probed.first > revision+1)
}

func probeSent(w *watcher, events []mvccpb.Event) {
	if len(events) > 0 {
		first := events[0].Kv.ModRevision
		probe.Fired("15271", w.probed.rewound && first <= w.probed.sent)
		probe.Fired("20221", first < w.probed.first)
		w.probed.sent = events[len(events)-1].Kv.ModRevision
	}
}

// probeCompaction notes a deletion at the very revision of a compaction. Each generation but the last ends with a deletion.
func probeCompaction(key *keyIndex, compacted int64) {
	for _, generation := range key.generations[:len(key.generations)-1] {
		if generation.revs[len(generation.revs)-1].main == compacted {
			probe.Near("18089", true)
			probe.Note("deletion", uint64(compacted), string(key.key))
		}
	}
}

// probeMissesDeletion returns whether a watch that begins at the compacted revision does not get a deletion of that revision.
func probeMissesDeletion(w *watcher, batch *eventBatch, compacted int64) bool {
	if w.minRev != compacted {
		return false
	}
	shown := map[string]bool{}
	if batch != nil {
		for _, event := range batch.evs {
			if event.Kv.ModRevision == compacted {
				shown[string(event.Kv.Key)] = true
			}
		}
	}
	for _, key := range probe.Notes("deletion", uint64(compacted)) {
		inRange := w.end != nil && key >= string(w.key) && (len(w.end) == 0 || key < string(w.end))
		if (key == string(w.key) || inRange) && !shown[key] {
			return true
		}
	}
	return false
}
