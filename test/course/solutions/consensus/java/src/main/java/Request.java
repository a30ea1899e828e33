import coterie.Message;

/** An operation with an identity. Each client numbers its requests in increasing order. */
record Request(String client, long seq, Operation operation) implements Message {}
