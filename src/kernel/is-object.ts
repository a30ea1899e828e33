/** Returns whether a value's properties can be read. Arrays count as objects. The caller must validate the fields of `T`. */
export function isObject<T extends object = Readonly<Record<string, unknown>>>(value: unknown): value is T {
  return typeof value === 'object' && value !== null;
}

/** Like `isObject`, but false for an array: what JSON calls an object. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return isObject(value) && !Array.isArray(value);
}
