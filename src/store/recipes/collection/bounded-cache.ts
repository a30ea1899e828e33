/** Maximum size of a cache. Cache keys, such as prefixes and field names, can come from user data. */
const KEYS_MAX = 256;

export function getOrAdd<Value>(cache: Map<string, Value>, key: string, create: () => Value): Value {
  return cache.get(key) ?? setBounded(cache, key, create());
}

/** Sets a value. If the key is new and the cache is full, clears the cache first. */
export function setBounded<Value>(cache: Map<string, Value>, key: string, value: Value): Value {
  if (cache.size === KEYS_MAX && !cache.has(key)) cache.clear();
  cache.set(key, value);
  return value;
}
