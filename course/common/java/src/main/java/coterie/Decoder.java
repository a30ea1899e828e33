package coterie;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;

/** Turns parsed JSON into typed values. It is the inverse of Encoder. */
final class Decoder {
  private final String what;
  private final boolean ignoresUnknownFields;

  /** The node whose state is restored, for the parts of the state that refer to it. */
  private Node node;

  private Decoder(String what, boolean ignoresUnknownFields) {
    this.what = what;
    this.ignoresUnknownFields = ignoresUnknownFields;
  }

  static Object decode(JsonElement json, Type declared, String what) {
    return new Decoder(what, false).value(json, declared);
  }

  static Object decodeLeniently(JsonElement json, Type declared, String what) {
    return new Decoder(what, true).value(json, declared);
  }

  private Object value(JsonElement json, Type declared) {
    if (json == null || json.isJsonNull()) {
      return declared instanceof Class<?> type && type.isPrimitive()
          ? Array.get(Array.newInstance(type, 1), 0)
          : null;
    }
    Class<?> expected = Types.classOf(declared);
    Class<?> type = Types.defaultFor(expected);
    if (json instanceof JsonObject object && object.size() == 1) {
      Map.Entry<String, JsonElement> only = object.entrySet().iterator().next();
      if (only.getKey().equals("$this")) {
        return node;
      } else if (only.getKey().startsWith("$")) {
        type = wrapped(only.getKey().substring(1), expected);
        json = only.getValue();
      }
    }
    Object value;
    if (json instanceof JsonPrimitive primitive) {
      value = primitive(primitive, type);
    } else if (Types.isCollection(type)) {
      value = collection(json, type, declared);
    } else if (json instanceof JsonArray items) {
      value = type.isArray() ? array(items, type, declared) : null;
    } else {
      value = object(json.getAsJsonObject(), type);
    }
    if (!expected.isInstance(value)) {
      throw mismatch(json, declared);
    }
    return value;
  }

  private static Class<?> wrapped(String name, Class<?> expected) {
    for (Collection<Class<?>> types : List.of(Types.COLLECTIONS, Types.BOXES.values())) {
      for (Class<?> type : types) {
        if (type.getSimpleName().equals(name)) {
          return type;
        }
      }
    }
    return Types.find(name, expected);
  }

  /**
   * Returns null if the JSON does not fit. Numbers are parsed from their text, so longs are exact.
   */
  private static Object primitive(JsonPrimitive json, Class<?> type) {
    if (json.isBoolean()) {
      return json.getAsBoolean();
    }
    String text = json.getAsString();
    if (json.isString()) {
      if (type.isEnum()) {
        for (Object constant : type.getEnumConstants()) {
          if (((Enum<?>) constant).name().equals(text)) {
            return constant;
          }
        }
      }
      return type == Character.class && text.length() == 1 ? (Object) text.charAt(0) : intern(text);
    }
    try {
      if (type == Long.class) {
        return Long.valueOf(text);
      } else if (type == Double.class) {
        return Double.valueOf(text);
      } else if (type == Float.class) {
        return Float.valueOf(text);
      } else if (type == Short.class) {
        return Short.valueOf(text);
      } else if (type == Byte.class) {
        return Byte.valueOf(text);
      }
      return Integer.valueOf(text);
    } catch (NumberFormatException _) {
      return null;
    }
  }

  /** A literal that is saved and restored must still be == that literal. */
  private static String intern(String text) {
    return text.length() <= 32 ? text.intern() : text;
  }

  private Object array(JsonArray items, Class<?> type, Type declared) {
    Object array = Array.newInstance(type.getComponentType(), items.size());
    for (int i = 0; i < items.size(); i++) {
      Array.set(array, i, value(items.get(i), Types.elementOf(declared, type)));
    }
    return array;
  }

  @SuppressWarnings("unchecked")
  private Object collection(JsonElement json, Class<?> type, Type declared) {
    Object collection =
        type == HashMap.class
            ? new Types.RestoredMap()
            : type == HashSet.class ? new Types.RestoredSet() : Types.construct(type);
    Type first = Types.argumentOf(declared, 0);
    if (collection instanceof Collection && json instanceof JsonArray items) {
      for (JsonElement item : items) {
        ((Collection<Object>) collection).add(value(item, first));
      }
    } else if (collection instanceof Map && json instanceof JsonArray pairs) {
      for (JsonElement pair : pairs) {
        Object key = value(pair.getAsJsonArray().get(0), first);
        Object value = value(pair.getAsJsonArray().get(1), Types.argumentOf(declared, 1));
        ((Map<Object, Object>) collection).put(key, value);
      }
    } else if (collection instanceof Map && json instanceof JsonObject object) {
      boolean isNumber = Number.class.isAssignableFrom(Types.classOf(first));
      for (Map.Entry<String, JsonElement> entry : object.entrySet()) {
        String name = entry.getKey();
        JsonElement key =
            isNumber ? new JsonPrimitive(Long.valueOf(name)) : new JsonPrimitive(name);
        Object value = value(entry.getValue(), Types.argumentOf(declared, 1));
        ((Map<Object, Object>) collection).put(value(key, first), value);
      }
    } else {
      return null;
    }
    return collection;
  }

  private Object object(JsonObject json, Class<?> declared) {
    boolean isOpen = Types.isFromJdk(declared) || Modifier.isAbstract(declared.getModifiers());
    JsonElement name =
        isOpen || !Types.fieldsOf(declared).containsKey("type") ? json.get("type") : null;
    if (isOpen && name == null) {
      return null;
    }
    Class<?> type = name == null ? declared : Types.find(name.getAsString(), declared);
    Map<String, Field> fields = Types.fieldsOf(type);
    for (String key : json.keySet()) {
      if (!fields.containsKey(key) && !key.equals("type") && !ignoresUnknownFields) {
        throw new IllegalArgumentException(
            what + " has the field '" + key + "': add it to " + type.getSimpleName());
      }
    }
    if (type.isRecord()) {
      Object[] components = new Object[fields.size()];
      int index = 0;
      for (Field field : fields.values()) {
        components[index++] = value(json.get(field.getName()), field.getGenericType());
      }
      return Types.construct(type, components);
    }
    Object object = Types.allocate(type);
    if (object instanceof Node restored) {
      node = restored;
    }
    try {
      for (Field field : fields.values()) {
        field.set(object, value(json.get(field.getName()), field.getGenericType()));
      }
    } catch (IllegalAccessException cause) {
      throw new IllegalStateException(cause);
    }
    return object;
  }

  private IllegalArgumentException mismatch(JsonElement json, Type declared) {
    return new IllegalArgumentException(
        String.format(
            "%s contains %.100s, which does not fit the type %s",
            what, json, declared.getTypeName()));
  }
}
