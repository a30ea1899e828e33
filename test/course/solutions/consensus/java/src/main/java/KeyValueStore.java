import coterie.Message;
import java.util.HashMap;
import java.util.Map;

/** A key-value store that executes each {@link Request} at most once. */
final class KeyValueStore implements StateMachine<Response> {
  private record Contents(Map<String, String> values, Map<String, Response> latestByClient) {}

  private Map<String, String> values = new HashMap<>();
  private Map<String, Response> latestByClient = new HashMap<>();

  /** Executes a request if it is new, and returns the latest response for its client. */
  @Override
  public Response apply(Message command) {
    Request request = (Request) command;
    Response latest = latestByClient.get(request.client());
    if (latest == null || request.seq() > latest.seq()) {
      latest = new Response(request.client(), request.seq(), execute(request.operation()));
      latestByClient.put(request.client(), latest);
    }
    return latest;
  }

  @Override
  public Object snapshot() {
    return new Contents(Map.copyOf(values), Map.copyOf(latestByClient));
  }

  @Override
  public void restore(Object snapshot) {
    Contents contents = (Contents) snapshot;
    values = new HashMap<>(contents.values());
    latestByClient = new HashMap<>(contents.latestByClient());
  }

  private Result execute(Operation operation) {
    return switch (operation) {
      case Operation.Get(String key) -> new Result.GetOk(values.get(key));
      case Operation.Put(String key, String value) -> {
        values.put(key, value);
        yield new Result.PutOk();
      }
      case Operation.Append(String key, String value) ->
          new Result.AppendOk(values.merge(key, value, String::concat));
    };
  }
}
