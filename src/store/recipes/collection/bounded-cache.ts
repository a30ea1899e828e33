/** The keys of these caches, such as prefixes and the names of fields, can come from data. */
const KEYS_MAX = 256;

export function getOrAdd<Value>(cache: Map<string, Value>, key: string, create: () => Value): Value {
  return cache.get(key) ?? setBounded(cache, key, create());
}

/** Empties a cache that is full. */
export function setBounded<Value>(cache: Map<string, Value>, key: string, value: Value): Value {
  if (cache.size === KEYS_MAX && !cache.has(key)) cache.clear();
  cache.set(key, value);
  return value;
}
