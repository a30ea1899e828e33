package coterie;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32;

/**
 * Connects your handlers to Coterie. You do not need to change this package. PROTOCOL.md describes
 * what it does.
 */
public final class Coterie {
  private static final int FRAMES_MAX = 20;

  /** With this line, 'coterie lab test' asks for a new instance. It is not part of PROTOCOL.md. */
  private static final String RESTART = "restart";

  /** Leaves Solution.main without running the rest of it. */
  private static final class Restart extends Error {
    private static final long serialVersionUID = 1;
  }

  private Coterie() {}

  /** Runs Solution.main, with whatever it prints going to standard error from the start. */
  public static void main(String[] args) throws Throwable {
    System.setOut(System.err);
    NoThreads.enforce();
    while (true) {
      SolutionLoader.current = new SolutionLoader(true);
      Types.clearCaches();
      try {
        callMain(SolutionLoader.current.loadClass("Solution"), args);
        return;
      } catch (InvocationTargetException thrown) {
        if (!(thrown.getCause() instanceof Restart)) {
          throw thrown.getCause();
        }
      }
      // Without an answer, the grader starts a new process.
      if (SolutionLoader.current.mayHoldResources) {
        Runtime.getRuntime().halt(0);
      }
      new FileOutputStream(FileDescriptor.out).write('\n');
    }
  }

  /** As for the java command, main need not be static, and need not have a parameter. */
  private static void callMain(Class<?> solution, String[] args)
      throws ReflectiveOperationException {
    Method main;
    try {
      main = solution.getDeclaredMethod("main", String[].class);
    } catch (NoSuchMethodException _) {
      main = solution.getDeclaredMethod("main");
    }
    main.setAccessible(true);
    Object instance = Modifier.isStatic(main.getModifiers()) ? null : Types.construct(solution);
    main.invoke(instance, main.getParameterCount() == 0 ? new Object[0] : new Object[] {args});
  }

  /** Answers events until the input ends. Pass the class for each "role" in the configuration. */
  public static void serve(Map<String, Class<? extends Node>> roles) {
    // Standard output carries the protocol.
    System.setOut(System.err);
    NoThreads.enforce();
    OutputStream output = new FileOutputStream(FileDescriptor.out);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8), 1 << 16);
    try {
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        if (line.equals(RESTART)) {
          throw new Restart();
        }
        String reply;
        try {
          reply = handle(roles, JsonParser.parseString(line).getAsJsonObject());
        } catch (Throwable thrown) {
          reply = "{\"error\":" + Step.quote(describe(thrown)) + "}";
        }
        output.write((reply + "\n").getBytes(UTF_8));
      }
    } catch (IOException cause) {
      throw new UncheckedIOException(cause);
    }
  }

  /** Returns a short hash. Equal values of the same classes have the same checksum. */
  public static String checksum(Object... values) {
    CRC32 hash = new CRC32();
    for (Object value : values) {
      Class<?> type = value != null && value.getClass().isArray() ? value.getClass() : Object.class;
      hash.update(Encoder.encode(value, type, "the checksum's argument").getBytes(UTF_8));
      hash.update(',');
    }
    return Long.toHexString(hash.getValue());
  }

  /** Returns a deep copy, such as a second one of a record with lists or maps. */
  @SuppressWarnings("unchecked")
  public static <T> T copy(T value) {
    Class<?> type =
        value == null || Types.isCollection(value.getClass()) || value instanceof Enum
            ? Object.class
            : value.getClass();
    String json = Encoder.encode(value, type, "the value");
    return (T) Decoder.decode(JsonParser.parseString(json), type, "the value");
  }

  private static String handle(Map<String, Class<? extends Node>> roles, JsonObject event) {
    JsonObject config = event.getAsJsonObject("config");
    String role = config.get("role").getAsString();
    Class<? extends Node> type = roles.get(role);
    if (type == null) {
      throw new IllegalArgumentException(
          "there is no class for the role '" + role + "': add one in Coterie.serve");
    }
    String kind = event.get("event").getAsString();
    Node node =
        kind.equals("start")
            ? Types.construct(type)
            : (Node) Decoder.decode(event.get("state"), type, "the state");
    Step step = new Step(event.get("node").getAsString().intern(), config);
    node.step = step;
    try {
      switch (kind) {
        case "start" -> {
          Object records = Decoder.decode(event.get("records"), List.class, "the records");
          node.onStart(new ArrayList<>((List<?>) records));
        }
        case "message" -> deliver(node, event.getAsJsonObject("message"));
        default -> node.onTimer(event.get("timer").getAsString().intern());
      }
    } finally {
      node.step = null;
    }
    return step.reply(Encoder.encodeState(node));
  }

  private static void deliver(Node node, JsonObject envelope) {
    String src = envelope.get("src").getAsString().intern();
    Message message;
    try {
      message = (Message) Decoder.decode(envelope.get("body"), Message.class, "the message");
    } catch (RuntimeException problem) {
      if (src.equals("app")) {
        throw problem;
      }
      // Encoder writes only what Decoder can read, so the network has changed this message.
      System.err.println(node.id() + " drops a corrupted message from " + src + ": " + problem);
      return;
    }
    node.onMessage(src, message);
  }

  /** Returns an exception and its causes, with the frames of the solution. */
  private static String describe(Throwable thrown) {
    StringBuilder text = new StringBuilder(thrown.toString());
    int count = 0;
    for (StackTraceElement frame : thrown.getStackTrace()) {
      boolean isOwn = frame.getModuleName() == null && !frame.getClassName().startsWith("coterie.");
      if (isOwn && !frame.getMethodName().equals("main") && count++ < FRAMES_MAX) {
        text.append("\n    at ").append(frame);
      }
    }
    if (thrown.getCause() != null) {
      text.append("\nCaused by: ").append(describe(thrown.getCause()));
    }
    return new String(text.toString().getBytes(UTF_8), UTF_8);
  }
}
