package coterie;

/**
 * A message, usually a record. In JSON, its "type" is the name of its class in snake case: {@code
 * new GetOk("a")} is {@code {"type": "get_ok", "value": "a"}}.
 */
public interface Message {}
