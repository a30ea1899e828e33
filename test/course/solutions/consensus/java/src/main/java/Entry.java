import coterie.Message;

/** A command in the log. The entry with which a leader opens its term has the command null. */
record Entry(long term, Message command) {}
