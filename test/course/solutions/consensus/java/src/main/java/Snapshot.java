/** The state machine just after the entry at {@code last}. */
record Snapshot(Position last, Object state) {}
