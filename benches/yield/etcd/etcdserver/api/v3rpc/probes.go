package v3rpc

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/mvcc"
	"go.etcd.io/etcd/server/v3/probe"
)

// probeStream has two revisions for each watch: that of the last notice of progress, and that of the last event.
type probeStream map[mvcc.WatchID]struct{ promised, sent int64 }

func (stream probeStream) control(response *pb.WatchResponse, watches map[mvcc.WatchID]struct{}) {
	if response.WatchId != -1 || response.Created || response.Canceled {
		return
	}
	probe.Near("15220", true)
	for id := range watches {
		watch := stream[id]
		watch.promised = response.Header.Revision
		stream[id] = watch
	}
}

func (stream probeStream) events(id mvcc.WatchID, events []mvccpb.Event) {
	if watch := stream[id]; len(events) > 0 {
		// An event that comes a second time is another bug.
		first := events[0].Kv.ModRevision
		probe.Fired("15220", watch.sent < first && first <= watch.promised)
		if last := events[len(events)-1].Kv.ModRevision; last > watch.sent {
			watch.sent = last
		}
		stream[id] = watch
	}
}
