package main

// Entry is a command in the log. The entry with which a leader opens its term has the command nil.
type Entry struct {
	Term    int
	Command any
}

// Position identifies an entry. Two logs that share a position are equal up to it.
type Position struct {
	Index, Term int
}

func (p Position) atLeast(other Position) bool {
	return p.Term > other.Term || p.Term == other.Term && p.Index >= other.Index
}

// raftLog has the entries after base, the last position that a snapshot covers. Indexes start at 1.
type raftLog struct {
	base    Position
	entries []Entry
}

func (l *raftLog) last() Position {
	return l.position(l.base.Index + len(l.entries))
}

func (l *raftLog) position(index int) Position {
	if index == l.base.Index {
		return l.base
	}
	return Position{Index: index, Term: l.entry(index).Term}
}

func (l *raftLog) entry(index int) Entry {
	return l.entries[index-l.base.Index-1]
}

func (l *raftLog) after(index int) []Entry {
	return l.entries[index-l.base.Index:]
}

// matches reports whether the log has a position of the current leader's log.
// What the snapshot covers is committed, so it always matches.
func (l *raftLog) matches(p Position) bool {
	return p.Index <= l.base.Index || p.Index <= l.last().Index && l.position(p.Index) == p
}

// replaceAfter replaces everything that follows index.
func (l *raftLog) replaceAfter(index int, entries []Entry) {
	l.entries = append(l.entries[:index-l.base.Index], entries...)
}

// compact drops the entries up to base, and those after it too if they belong to another history.
func (l *raftLog) compact(base Position) {
	var kept []Entry
	if l.matches(base) {
		kept = l.after(base.Index)
	}
	l.base, l.entries = base, kept
}
