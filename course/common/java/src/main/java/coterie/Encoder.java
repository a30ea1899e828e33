package coterie;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonPrimitive;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;

/**
 * Writes a value as JSON from which Decoder restores an equal value, or else throws. Gson's own
 * mapping would silently lose subclasses, the order of a TreeMap, and a long in an Object.
 *
 * <p>Where the declared type does not determine the class, an object gets a "type", and any other
 * value is wrapped: {@code {"$TreeMap": {"a": 1}}}.
 */
final class Encoder {
  private static final int DEPTH_MAX = 90;

  private final String what;
  private final StringBuilder out = new StringBuilder();

  /** The names and indexes that lead to the current value. */
  private final List<Object> path = new ArrayList<>();

  /** The node whose state is written, or null for a message or a record. */
  private final Node node;

  /** The mutable objects in the state so far. */
  private final Set<Object> seen;

  private int keyDepth;

  private Encoder(String what, Node node) {
    this.what = what;
    this.node = node;
    this.seen = node == null ? null : Collections.newSetFromMap(new IdentityHashMap<>());
  }

  static String encode(Object value, Type declared, String what) {
    Encoder encoder = new Encoder(what, null);
    encoder.value(value, declared);
    return encoder.out.toString();
  }

  static String encodeState(Node node) {
    Encoder encoder = new Encoder("the state", node);
    encoder.object(node, null);
    return encoder.out.toString();
  }

  private void value(Object value, Type declared) {
    if (value == null) {
      out.append("null");
      return;
    }
    Class<?> expected = Types.classOf(declared);
    if (!expected.isInstance(value)) {
      throw failure("is a " + value.getClass().getName() + ", but declared as " + declared);
    } else if (value instanceof String text) {
      string(text);
    } else if (value instanceof Integer || value instanceof Boolean) {
      out.append(value);
    } else if (value instanceof Node) {
      if (value != node) {
        throw failure("is a Node. Only a node's state may refer to one, and only to that node");
      }
      out.append("{\"$this\":true}");
    } else if (value instanceof Enum<?> constant) {
      Class<?> type = constant.getDeclaringClass();
      open(type != expected, type == expected ? null : checkedName(type, expected));
      string(constant.name());
      close(type != expected);
    } else if (value.getClass().isArray()) {
      array(value, declared);
    } else if (value instanceof Collection || value instanceof Map) {
      collection(value, declared);
    } else if (Types.isFromJdk(value.getClass())) {
      primitive(value, expected);
    } else {
      object(value, value.getClass() == expected ? null : expected);
    }
  }

  private void primitive(Object value, Class<?> expected) {
    Class<?> type = value.getClass();
    if (value instanceof Random) {
      throw failure("is a Random, which cannot be saved: use setTimer(name, minMs, maxMs)");
    } else if (type != Long.class && !Types.BOXES.containsValue(type)) {
      throw failure(
          ("is a " + type.getName() + ", which cannot be saved: use strings, numbers, enums, ")
              + "collections, arrays, and your own records and classes");
    } else if (value instanceof Number number && !Double.isFinite(number.doubleValue())) {
      throw failure("is " + value + ", which JSON cannot hold");
    }
    open(type != expected, type.getSimpleName());
    if (value instanceof Character) {
      string(value.toString());
    } else {
      out.append(value);
    }
    close(type != expected);
  }

  /** Writes the fields, and before them the "type" if the declared class is given. */
  private void object(Object value, Class<?> declared) {
    Class<?> type = value.getClass();
    if (type.isHidden() || type.isAnonymousClass()) {
      throw failure("is a lambda or an anonymous class, which cannot be saved: use a record");
    }
    Map<String, Field> fields = Types.fieldsOf(type);
    out.append('{');
    if (declared != null) {
      if (fields.containsKey("type")) {
        throw failure("has a field 'type', which JSON needs for the class's name: rename it");
      }
      out.append("\"type\":");
      string(checkedName(type, declared));
    }
    if (!type.isRecord()) {
      requireUsableAsKey(type);
      if (value != node && (hasMutableField(fields.values()) || Types.hasIdentity(type))) {
        requireUnshared(value);
      }
    }
    for (Field field : fields.values()) {
      separate();
      out.append('"').append(field.getName()).append("\":");
      try {
        child(field.getName(), field.get(value), field.getGenericType());
      } catch (IllegalAccessException cause) {
        throw new IllegalStateException(cause);
      }
    }
    out.append('}');
  }

  private String checkedName(Class<?> type, Class<?> declared) {
    String name = Types.nameOf(type);
    if (Types.isFromJdk(type) || Types.find(name, declared) != type) {
      throw failure("is a " + type.getName() + ", so it must be declared as one");
    }
    return name;
  }

  private void array(Object array, Type declared) {
    if (array.getClass() != Types.classOf(declared)) {
      throw failure("is a " + array.getClass().getSimpleName() + ", so it must be declared as one");
    }
    requireUsableAsKey(array.getClass());
    int length = Array.getLength(array);
    if (length > 0) {
      requireUnshared(array);
    }
    out.append('[');
    for (int i = 0; i < length; i++) {
      separate();
      child(i, Array.get(array, i), Types.elementOf(declared, array.getClass()));
    }
    out.append(']');
  }

  private void collection(Object value, Type declared) {
    Class<?> type = Types.collectionOf(value, node == null);
    Class<?> expected = Types.classOf(declared);
    if (type == null || !expected.isAssignableFrom(type)) {
      throw failure(
          ("is a " + value.getClass().getName() + ", which cannot be saved: ")
              + "copy it into an ArrayList, ArrayDeque, HashSet, TreeSet, HashMap or TreeMap");
    } else if (value instanceof SortedMap<?, ?> map && map.comparator() != null
        || value instanceof SortedSet<?> set && set.comparator() != null
        || value instanceof PriorityQueue<?> queue && queue.comparator() != null) {
      throw failure("has a comparator, which cannot be saved: make the elements Comparable");
    } else if (value instanceof LinkedHashMap<?, ?> map && isAccessOrdered(map)) {
      throw failure("is ordered by access, which cannot be saved: remove and put the key instead");
    } else if (!Types.isImmutable(value)) {
      requireUnshared(value);
    }
    boolean isWrapped =
        type != Types.defaultFor(expected)
            || value instanceof Map<?, ?> map
                && map.size() == 1
                && map.keySet().iterator().next() instanceof String key
                && key.startsWith("$");
    open(isWrapped, type.getSimpleName());
    if (value instanceof Map<?, ?> map) {
      map(map, declared, type == HashMap.class);
    } else if (type == HashSet.class) {
      hashSet((Set<?>) value, Types.argumentOf(declared, 0));
    } else {
      list((Collection<?>) value, Types.argumentOf(declared, 0));
    }
    close(isWrapped);
  }

  private void list(Collection<?> items, Type element) {
    int index = 0;
    int isHashed = items instanceof HashSet ? 1 : 0;
    keyDepth += isHashed;
    out.append('[');
    for (Object item : items) {
      separate();
      child(index++, item, element);
    }
    out.append(']');
    keyDepth -= isHashed;
  }

  /** Sorts the elements, so that their hash codes do not show in the JSON. */
  private void hashSet(Set<?> items, Type element) {
    List<String> texts = new ArrayList<>();
    for (Object item : items) {
      texts.add(key(item, element, true));
    }
    Collections.sort(texts);
    out.append('[').append(String.join(",", texts)).append(']');
  }

  private void map(Map<?, ?> map, Type declared, boolean isUnordered) {
    Type keyType = Types.argumentOf(declared, 0);
    boolean isObject = Types.isObjectKey(Types.classOf(keyType));
    Collection<Object[]> entries = new ArrayList<>();
    Map<String, Object[]> sorted = new TreeMap<>();
    for (Map.Entry<?, ?> entry : map.entrySet()) {
      if (isObject && entry.getKey() == null) {
        throw failure("has the key null, which JSON cannot hold");
      }
      String key = key(entry.getKey(), keyType, !(map instanceof SortedMap));
      boolean isNumber = isObject && entry.getKey() instanceof Number;
      Object[] pair = {isNumber ? '"' + key + '"' : key, entry.getValue()};
      entries.add(pair);
      if (isUnordered && sorted.put(isNumber ? (char) key.length() + key : key, pair) != null) {
        throw failure("has the key " + key + " twice: do not change a key that is in a map");
      }
    }
    out.append(isObject ? '{' : '[');
    for (Object[] entry : isUnordered ? sorted.values() : entries) {
      separate();
      out.append(isObject ? "" : "[").append(entry[0]).append(isObject ? ':' : ',');
      child(entry, entry[1], Types.argumentOf(declared, 1));
      out.append(isObject ? "" : "]");
    }
    out.append(isObject ? '}' : ']');
  }

  private String key(Object key, Type declared, boolean isHashed) {
    final int start = out.length();
    keyDepth += isHashed ? 1 : 0;
    child("(a key)", key, declared);
    keyDepth -= isHashed ? 1 : 0;
    String text = out.substring(start);
    out.setLength(start);
    return text;
  }

  private void requireUsableAsKey(Class<?> type) {
    if (keyDepth > 0 && Types.hasIdentity(type)) {
      throw failure(
          ("is in a key of a map or set, but " + type.getSimpleName() + " has an identity hash ")
              + "code, so a restored key would never be found: use a record, a List or a String");
    }
  }

  private static boolean hasMutableField(Collection<Field> fields) {
    for (Field field : fields) {
      if (!Modifier.isFinal(field.getModifiers())) {
        return true;
      }
    }
    return false;
  }

  private void requireUnshared(Object value) {
    if (seen == null || seen.add(value)) {
      return;
    } else if (path.getLast().toString().startsWith("this$")) {
      throw failure("is the outer object of an inner class: make that class static");
    }
    throw failure(
        "is the same object as another part of the state, but the next event would get two copies: "
            + (value instanceof Collection || value instanceof Map
                ? "keep it in one place, or use Coterie.copy on it or on the record that holds it"
                : "keep it in one place, use Coterie.copy, or make it a record"));
  }

  private static boolean isAccessOrdered(LinkedHashMap<?, ?> map) {
    if (map.getClass() != LinkedHashMap.class) {
      return false;
    }
    @SuppressWarnings("unchecked")
    Map<Object, Object> probe = (Map<Object, Object>) map.clone();
    probe.clear();
    probe.put(1, 1);
    probe.put(2, 2);
    probe.get(1);
    return probe.keySet().iterator().next().equals(2);
  }

  private void child(Object step, Object value, Type declared) {
    if (path.size() == DEPTH_MAX) {
      path.subList(4, DEPTH_MAX).clear();
      throw failure("contains itself, or is nested more than " + DEPTH_MAX + " levels deep");
    }
    path.add(step);
    value(value, declared);
    path.removeLast();
  }

  private void string(String text) {
    for (int i = 0; i < text.length(); i++) {
      char next = text.charAt(i);
      if (next < ' ' || next > '~' || next == '"' || next == '\\') {
        if (!UTF_8.newEncoder().canEncode(text)) {
          throw failure("has half of a surrogate pair: cut the string between characters");
        }
        out.append(new JsonPrimitive(text));
        return;
      }
    }
    out.append('"').append(text).append('"');
  }

  private void open(boolean isWrapped, String name) {
    if (isWrapped) {
      out.append("{\"$").append(name).append("\":");
    }
  }

  private void close(boolean isWrapped) {
    if (isWrapped) {
      out.append('}');
    }
  }

  private void separate() {
    char last = out.charAt(out.length() - 1);
    if (last != '{' && last != '[') {
      out.append(',');
    }
  }

  private IllegalArgumentException failure(String problem) {
    StringBuilder place = new StringBuilder();
    for (Object step : path) {
      if (step instanceof String name) {
        place.append(place.isEmpty() ? "" : ".").append(name);
      } else {
        place.append('[').append(step instanceof Object[] entry ? entry[0] : step).append(']');
      }
    }
    return new IllegalArgumentException(
        (path.isEmpty() ? "" : place + " in ") + what + " " + problem);
  }
}
