/** A trial run of a schema. */
import type { SchemaResult } from '../standard-schema.ts';

export type Parse = (json: unknown) => Promise<SchemaResult<unknown>>;

/** Returns what a reader would get if `value` were stored, or null. A transform may throw when given its own output. */
export async function tryParse(
  parse: Parse,
  value: unknown,
  stringify: (value: unknown) => string = JSON.stringify,
): Promise<{ readonly value: unknown } | null> {
  try {
    const result = await parse(JSON.parse(stringify(value)));
    return result.issues === undefined ? { value: result.value } : null;
  } catch {
    return null;
  }
}
