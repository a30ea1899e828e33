package coterie;

import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.GenericArrayType;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.lang.reflect.WildcardType;
import java.util.AbstractMap;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** What Encoder and Decoder need to know about classes. */
final class Types {
  /** A restored HashMap. It loops in the saved order, whatever the hash codes of its keys are. */
  static final class RestoredMap extends LinkedHashMap<Object, Object> {
    private static final long serialVersionUID = 1;
  }

  /** A restored HashSet, likewise. */
  static final class RestoredSet extends LinkedHashSet<Object> {
    private static final long serialVersionUID = 1;
  }

  /** The collections that can be saved. The first that fits a declared type is its default. */
  static final List<Class<?>> COLLECTIONS =
      List.of(
          ArrayList.class,
          HashSet.class,
          HashMap.class,
          ArrayDeque.class,
          TreeSet.class,
          TreeMap.class,
          LinkedHashSet.class,
          LinkedHashMap.class,
          LinkedList.class,
          PriorityQueue.class);

  static final Map<Class<?>, Class<?>> BOXES =
      Map.of(
          boolean.class, Boolean.class,
          char.class, Character.class,
          byte.class, Byte.class,
          short.class, Short.class,
          int.class, Integer.class,
          long.class, Long.class,
          float.class, Float.class,
          double.class, Double.class);

  private static final Map<Class<?>, Map<String, Field>> FIELDS = new HashMap<>();
  private static final Map<Class<?>, Constructor<?>> CONSTRUCTORS = new HashMap<>();
  private static final Map<Class<?>, String> NAMES = new HashMap<>();
  private static final Map<Class<?>, Boolean> IDENTITIES = new HashMap<>();
  private static Object unsafe;
  private static Method allocateInstance;

  private Types() {}

  /** Returns the class of a declared type, with a primitive type boxed. */
  static Class<?> classOf(Type type) {
    if (type instanceof Class<?> plain) {
      return plain.isPrimitive() ? BOXES.get(plain) : plain;
    } else if (type instanceof ParameterizedType generic) {
      return (Class<?>) generic.getRawType();
    } else if (type instanceof GenericArrayType array) {
      return classOf(array.getGenericComponentType()).arrayType();
    } else if (type instanceof WildcardType wildcard) {
      return classOf(wildcard.getUpperBounds()[0]);
    }
    return classOf(((TypeVariable<?>) type).getBounds()[0]);
  }

  /** Returns the type of a collection's elements, or of a map's keys (0) or values (1). */
  static Type argumentOf(Type type, int index) {
    return type instanceof ParameterizedType generic && isCollection(classOf(type))
        ? generic.getActualTypeArguments()[index]
        : Object.class;
  }

  static Type elementOf(Type declared, Class<?> array) {
    return declared instanceof GenericArrayType generic
        ? generic.getGenericComponentType()
        : array.getComponentType();
  }

  static boolean isCollection(Class<?> type) {
    return Collection.class.isAssignableFrom(type) || Map.class.isAssignableFrom(type);
  }

  static boolean isFromJdk(Class<?> type) {
    return type.getModule().isNamed();
  }

  /** Returns the class that JSON without a type stands for, in a place of the declared class. */
  static Class<?> defaultFor(Class<?> declared) {
    if (isCollection(declared)) {
      for (Class<?> collection : COLLECTIONS) {
        if (declared.isAssignableFrom(collection)) {
          return collection;
        }
      }
    }
    return declared;
  }

  /** Returns whether a map with such keys is a JSON object. Any other map is a list of pairs. */
  static boolean isObjectKey(Class<?> key) {
    return key == String.class || key == Integer.class || key == Long.class || key.isEnum();
  }

  /** Returns the fields of a class and its superclasses, in the order of their declarations. */
  static Map<String, Field> fieldsOf(Class<?> type) {
    Map<String, Field> fields = FIELDS.get(type);
    if (fields != null) {
      return fields;
    }
    fields = new LinkedHashMap<>();
    Class<?> parent = type.getSuperclass();
    if (!isFromJdk(parent) && parent != Node.class) {
      fields.putAll(fieldsOf(parent));
    } else if (parent != Object.class && parent != Record.class && parent != Node.class) {
      throw new IllegalArgumentException(
          type.getName() + " cannot be saved, because it extends " + parent.getName());
    }
    for (Field field : type.getDeclaredFields()) {
      String name = type.getSimpleName() + "." + field.getName();
      if (Modifier.isStatic(field.getModifiers())) {
        continue;
      } else if (Modifier.isTransient(field.getModifiers())) {
        throw new IllegalArgumentException(
            name + " would be forgotten after this event: remove 'transient'");
      } else if (fields.put(field.getName(), field) != null) {
        throw new IllegalArgumentException(name + " hides a field of a superclass: rename it");
      }
      field.setAccessible(true);
    }
    FIELDS.put(type, fields);
    return fields;
  }

  /** Returns the name of a class in snake case: GetOk and GetOK are get_ok. */
  static String nameOf(Class<?> type) {
    String name = NAMES.get(type);
    if (name == null) {
      name = snakeCase(type.getSimpleName());
      NAMES.put(type, name);
    }
    return name;
  }

  static String snakeCase(String name) {
    StringBuilder words = new StringBuilder();
    for (int i = 0; i < name.length(); i++) {
      boolean endsAcronym = i + 1 < name.length() && Character.isLowerCase(name.charAt(i + 1));
      if (i > 0
          && Character.isUpperCase(name.charAt(i))
          && (endsAcronym || !Character.isUpperCase(name.charAt(i - 1)))) {
        words.append('_');
      }
      words.append(Character.toLowerCase(name.charAt(i)));
    }
    return words.toString();
  }

  /** Returns the one class of the solution that has this name and fits a declared class. */
  static Class<?> find(String name, Class<?> declared) {
    Class<?> found = null;
    for (Class<?> each : SolutionLoader.current.classesOfType(name)) {
      boolean isConcrete = each.isEnum() || !Modifier.isAbstract(each.getModifiers());
      if (!isConcrete || !declared.isAssignableFrom(each)) {
        continue;
      } else if (found != null) {
        String both = found.getName() + " and " + each.getName();
        throw new IllegalArgumentException(both + " both have the type '" + name + "': rename one");
      }
      found = each;
    }
    if (found == null) {
      throw new IllegalArgumentException(
          ("the type '" + name + "' needs a record with that name in camel case")
              + (declared == Object.class ? "" : " that implements " + declared.getSimpleName()));
    }
    return found;
  }

  /** Lets the classes of an earlier loader be collected. */
  static void clearCaches() {
    FIELDS.clear();
    CONSTRUCTORS.clear();
    NAMES.clear();
    IDENTITIES.clear();
  }

  /** Calls a record's canonical constructor, or the constructor without parameters of a class. */
  static <T> T construct(Class<T> type, Object... arguments) {
    try {
      Constructor<?> constructor = CONSTRUCTORS.get(type);
      if (constructor == null) {
        RecordComponent[] components = type.getRecordComponents();
        Class<?>[] parameters = new Class<?>[arguments.length];
        for (int i = 0; i < parameters.length; i++) {
          parameters[i] = components[i].getType();
        }
        constructor = type.getDeclaredConstructor(parameters);
        constructor.setAccessible(true);
        CONSTRUCTORS.put(type, constructor);
      }
      return type.cast(constructor.newInstance(arguments));
    } catch (InvocationTargetException thrown) {
      throw new IllegalArgumentException(
          "the constructor of " + type.getSimpleName() + " failed", thrown.getCause());
    } catch (ReflectiveOperationException cause) {
      throw new IllegalArgumentException(
          type.getName() + " must be static, and have a constructor without parameters");
    }
  }

  /**
   * Creates an object as Gson does, without a constructor if need be. The caller sets each field.
   */
  static Object allocate(Class<?> type) {
    for (Constructor<?> constructor : type.getDeclaredConstructors()) {
      if (constructor.getParameterCount() == 0) {
        return construct(type);
      }
    }
    try {
      if (unsafe == null) {
        Field instance = Class.forName("sun.misc.Unsafe").getDeclaredField("theUnsafe");
        instance.setAccessible(true);
        unsafe = instance.get(null);
        allocateInstance = unsafe.getClass().getMethod("allocateInstance", Class.class);
      }
      return allocateInstance.invoke(unsafe, type);
    } catch (ReflectiveOperationException cause) {
      throw new IllegalArgumentException("cannot create a " + type.getName(), cause);
    }
  }

  /**
   * Returns the collection as which a value is saved, or null if it cannot be. A view such as
   * keySet would lose the link to its source, so it can be saved only where a copy is meant.
   */
  static Class<?> collectionOf(Object value, boolean isCopy) {
    Class<?> type = value.getClass();
    boolean isSet = value instanceof Set;
    boolean isMap = value instanceof Map;
    if (COLLECTIONS.contains(type)) {
      return type;
    } else if (type == RestoredMap.class || type == RestoredSet.class || isImmutable(value)) {
      return isSet ? HashSet.class : isMap ? HashMap.class : ArrayList.class;
    } else if (isCopy && isFromJdk(type) || type.getName().equals("java.util.Arrays$ArrayList")) {
      // The keySet of a Map.of is in a random order, and that of a new HashMap may be.
      Class<?> source = type.getEnclosingClass();
      if (isSet && (source == AbstractMap.class || source == HashMap.class)) {
        return HashSet.class;
      }
      return isSet ? LinkedHashSet.class : isMap ? LinkedHashMap.class : ArrayList.class;
    }
    return null;
  }

  /** Returns whether a class has the equals and hashCode of Object. */
  static boolean hasIdentity(Class<?> type) {
    Boolean hasIdentity = IDENTITIES.get(type);
    if (hasIdentity == null) {
      try {
        hasIdentity = type.getMethod("hashCode").getDeclaringClass() == Object.class;
      } catch (NoSuchMethodException cause) {
        throw new IllegalStateException(cause);
      }
      IDENTITIES.put(type, hasIdentity);
    }
    return hasIdentity;
  }

  /** Returns whether a collection is from a method such as List.of or Collections.emptyMap. */
  static boolean isImmutable(Object collection) {
    String name = collection.getClass().getName();
    return name.startsWith("java.util.ImmutableCollections$")
        || name.equals("java.util.Collections$CopiesList")
        || name.startsWith("java.util.Collections$Empty")
        || name.startsWith("java.util.Collections$Singleton");
  }
}
