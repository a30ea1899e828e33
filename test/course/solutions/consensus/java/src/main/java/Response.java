import coterie.Message;

/** The result of the request with the same client and number. */
record Response(String client, long seq, Result result) implements Message {}
