import coterie.Message;

/** What a client replies to "app". */
sealed interface Result extends Message {
  /** The value is null if the key was never written. */
  record GetOk(String value) implements Result {}

  record PutOk() implements Result {}

  record AppendOk(String value) implements Result {}
}
