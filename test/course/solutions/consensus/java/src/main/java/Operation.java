import coterie.Message;

/** What "app" asks of a client. */
sealed interface Operation extends Message {
  record Get(String key) implements Operation {}

  record Put(String key, String value) implements Operation {}

  record Append(String key, String value) implements Operation {}
}
