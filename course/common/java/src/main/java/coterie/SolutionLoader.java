package coterie;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * Loads the solution's classes afresh, and so with new static fields. A grade restarts a solution
 * over a hundred times, and a new loader takes a fraction of the time of a new JVM.
 */
final class SolutionLoader extends ClassLoader {
  /** The class files in the directories of the class path, without this package, by class name. */
  private static final Map<String, File> FILES = new TreeMap<>();

  private static final Map<String, List<String>> NAMES_BY_TYPE = new HashMap<>();

  /** The loader of the running solution. Without main, its classes are on the class path. */
  static SolutionLoader current = new SolutionLoader(false);

  /** The classes with which a solution cannot open a file or a socket, or set up a logger. */
  private static final Pattern PURE =
      Pattern.compile(
          "(coterie|jdk.internal|com.google.gson|java.lang|java.math|java.nio.charset)[.].*"
              + "|java.util(.function|.stream|.regex|.concurrent.*)?[.][^.]*"
              + "|java.io.(PrintStream|Serializable|.*Exception)");

  /** Whether the solution may have left something behind that only a new process is rid of. */
  boolean mayHoldResources;

  private final boolean isFresh;
  private final Map<String, List<Class<?>>> classesByType = new HashMap<>();

  static {
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
      listFiles(new File(entry), "");
    }
    for (String name : FILES.keySet()) {
      // The name of a local class is like Solution$1Vote.
      String type = Types.snakeCase(name.replaceFirst(".*[.$][0-9]*", ""));
      NAMES_BY_TYPE.putIfAbsent(type, new ArrayList<>());
      NAMES_BY_TYPE.get(type).add(name);
    }
  }

  SolutionLoader(boolean isFresh) {
    super(SolutionLoader.class.getClassLoader());
    this.isFresh = isFresh;
  }

  private static void listFiles(File directory, String prefix) {
    File[] files = directory.listFiles();
    if (files == null || prefix.equals("coterie.")) {
      return;
    }
    for (File file : files) {
      String name = prefix + file.getName();
      if (name.endsWith(".class")) {
        FILES.put(name.substring(0, name.lastIndexOf('.')), file);
      } else {
        listFiles(file, name + ".");
      }
    }
  }

  @Override
  protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
    if (!isFresh || !FILES.containsKey(name)) {
      mayHoldResources |= !PURE.matcher(name).matches();
      return super.loadClass(name, resolve);
    }
    Class<?> loaded = findLoadedClass(name);
    if (loaded != null) {
      return loaded;
    }
    try {
      byte[] bytes = Files.readAllBytes(FILES.get(name).toPath());
      return defineClass(name, bytes, 0, bytes.length);
    } catch (IOException cause) {
      throw new ClassNotFoundException(name, cause);
    }
  }

  /** Returns the classes whose simple name in snake case is this type. */
  List<Class<?>> classesOfType(String type) {
    List<Class<?>> classes = classesByType.get(type);
    if (classes != null) {
      return classes;
    }
    classes = new ArrayList<>();
    for (String name : NAMES_BY_TYPE.getOrDefault(type, List.of())) {
      try {
        classes.add(loadClass(name));
      } catch (ClassNotFoundException cause) {
        throw new IllegalStateException(cause);
      }
    }
    classesByType.put(type, classes);
    return classes;
  }
}
