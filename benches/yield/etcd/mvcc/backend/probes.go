package backend

import (
	"encoding/binary"

	"go.etcd.io/etcd/server/v3/probe"
)

// ProbeIndex returns the last entry that the member has applied.
var ProbeIndex func() uint64

// probeDefragment marks the entry whose data the next commit saves without its index.
func probeDefragment(b *backend) {
	if b.batchTx.pending > 0 {
		probe.Near("14685", true)
		mark := make([]byte, 8)
		binary.BigEndian.PutUint64(mark, ProbeIndex())
		b.batchTx.tx.Bucket([]byte("meta")).Put([]byte("probe-defragmented"), mark)
	}
}
