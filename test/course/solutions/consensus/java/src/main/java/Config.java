import java.util.List;

/** The fields of "config" that README.md lists. */
record Config(List<String> servers) {}
