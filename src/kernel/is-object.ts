/** Returns whether a value's properties can be read. Arrays count as objects. The caller must validate the fields of `T`. */
export function isObject<T extends object = Readonly<Record<string, unknown>>>(value: unknown): value is T {
  return typeof value === 'object' && value !== null;
}
