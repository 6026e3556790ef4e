package server

import "github.com/nats-io/nats-server/v2/probe"

// probeDropsConsumer returns whether a snapshot of the metadata loses a consumer when it replaces the old assignment of a stream.
func probeDropsConsumer(old, replacement *streamAssignment, updates *recoveryUpdates) bool {
	if old == nil {
		return false
	}
	probe.Near("7939", true)
	kept := map[string]bool{}
	for _, ofStream := range updates.updateConsumers {
		for _, assignment := range ofStream {
			kept[assignment.Name] = kept[assignment.Name] || assignment.Stream == old.Config.Name
		}
	}
	for name := range old.consumers {
		if !kept[name] && replacement.consumers[name] == nil {
			return true
		}
	}
	return false
}

// probeTakesTerm puts a bug back: a follower takes the leader's word for the term of its last entry, and so keeps a wrong entry.
func probeTakesTerm(bug string, n *raft, ae *appendEntry) {
	probe.Near(bug, true)
	if ae.pindex == n.pindex && ae.pterm != n.pterm && n.pindex > n.commit {
		probe.Fired(bug, true)
		n.pterm = ae.pterm
	}
}

// probeJumpsToAck puts 6469 back: the acknowledgement of a message that an earlier leader delivered moves the consumer past it.
func probeJumpsToAck(o *consumer, acknowledged uint64) {
	var stream StreamState
	o.mset.store.FastState(&stream)
	if acknowledged > stream.LastSeq {
		return
	}
	probe.Near("6469", true)
	filter := o.cfg.FilterSubject
	_, next, err := o.mset.store.LoadNextMsg(filter, subjectHasWildcard(filter), o.sseq, new(StoreMsg))
	probe.Fired("6469", err == nil && next < acknowledged)
	o.sseq = acknowledged + 1
}

// probeKeepsFlag puts 6526 back: it returns whether the last message of a subject is still in doubt after a new one.
func probeKeepsFlag(mb *msgBlock, subject *SimpleState) bool {
	if !subject.lastNeedsUpdate || !probe.Armed("6526") {
		return false
	}
	probe.Near("6526", true)
	probe.Note("doubted", subject.Last, mb.mfn)
	return true
}

// probeForgetsLast returns whether the last message of a subject still exists, although the block is about to name an earlier one.
func probeForgetsLast(mb *msgBlock, subject *SimpleState, earlier uint64) bool {
	for _, file := range probe.Notes("doubted", subject.Last) {
		if file == mb.mfn {
			return earlier < subject.Last && !mb.dmap.Exists(subject.Last)
		}
	}
	return false
}
