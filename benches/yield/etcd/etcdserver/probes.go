package etcdserver

import (
	"encoding/binary"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/raft/v3/raftpb"
	"go.etcd.io/etcd/server/v3/etcdserver/cindex"
	"go.etcd.io/etcd/server/v3/mvcc"
	"go.etcd.io/etcd/server/v3/mvcc/backend"
	"go.etcd.io/etcd/server/v3/mvcc/buckets"
	"go.etcd.io/etcd/server/v3/probe"
)

// Two bugs show only at the next start. Their marks are in the database, so a crash keeps them together with the damage.
var probeSkipped, probeDefragmented uint64

// The last entry that this process has written to its log.
var probeSaved uint64

func probeStart(be backend.Backend, index cindex.ConsistentIndexer) {
	tx := be.BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	mark := func(key string) uint64 {
		if _, values := tx.UnsafeRange(buckets.Meta, []byte(key), nil, 0); len(values) > 0 {
			return binary.BigEndian.Uint64(values[0])
		}
		return 0
	}
	probeSkipped, probeDefragmented = mark("probe-skipped"), mark("probe-defragmented")
	backend.ProbeIndex = index.ConsistentIndex
}

// probeCommit puts 13766 back: a commit saves the index of the entry that is about to be applied.
func probeCommit(tx backend.BatchTx, index cindex.ConsistentIndexer) {
	mark := make([]byte, 8)
	if next, term := index.ConsistentApplyingIndex(); next > 1 && next == index.UnsafeConsistentIndex()+1 {
		probe.Near("13766", true)
		index.SetConsistentIndex(next, term)
		binary.BigEndian.PutUint64(mark, next)
	}
	tx.UnsafeCreateBucket(buckets.Meta)
	tx.UnsafePut(buckets.Meta, []byte("probe-skipped"), mark)
}

func probeSave(entries []raftpb.Entry) {
	if len(entries) > 0 {
		atomic.StoreUint64(&probeSaved, entries[len(entries)-1].Index)
	}
}

// probeAnswersEarly returns whether a single member is about to acknowledge a write that is not yet in its log.
func probeAnswersEarly(s *EtcdServer, index uint64, request *pb.InternalRaftRequest, result *applyResult) bool {
	if result.err != nil || index <= atomic.LoadUint64(&probeSaved) || len(s.cluster.MemberIDs()) > 1 {
		return false
	}
	return request.Put != nil || request.DeleteRange != nil || request.Txn != nil
}

// probeBranch returns whether a transaction would write now, and whether it would read a revision that the store lacks.
func probeBranch(s *EtcdServer, txn *pb.TxnRequest) (writes, readsMissing bool) {
	view := s.KV().Read(mvcc.ConcurrentReadTxMode, traceutil.TODO())
	defer view.End()
	branch := txn.Failure
	if applyCompares(view, txn.Compare) {
		branch = txn.Success
	}
	for _, op := range branch {
		writes = writes || op.GetRequestPut() != nil || op.GetRequestDeleteRange() != nil
		if read := op.GetRequestRange(); read != nil && read.Revision != 0 {
			readsMissing = readsMissing || read.Revision < view.FirstRev() || read.Revision > view.Rev()
		}
	}
	return writes, readsMissing
}

func probeWrites(s *EtcdServer, request *pb.InternalRaftRequest) bool {
	if request.Txn != nil {
		writes, _ := probeBranch(s, request.Txn)
		return writes
	}
	return request.Put != nil || request.DeleteRange != nil || request.LeaseGrant != nil || request.LeaseRevoke != nil
}

// probeMustRefuse returns whether a transaction would write, although one of its reads must fail.
func probeMustRefuse(s *EtcdServer, txn *pb.TxnRequest) bool {
	for _, branch := range [][]*pb.RequestOp{txn.Success, txn.Failure} {
		for _, op := range branch {
			if read := op.GetRequestRange(); read != nil && read.Revision != 0 {
				writes, readsMissing := probeBranch(s, txn)
				probe.Near("18667", writes)
				return writes && readsMissing
			}
		}
	}
	return false
}
