/**
 * Adds indexed computed fields to the stored value. The codec already stores those that it knows are indexed, but a
 * collection that does not declare an index may discover it only after a value has been encoded.
 */
import { LOSSLESS_JSON } from '../../../client/kv/json-value.ts';
import type { EncodedValue } from '../entry-codec.ts';
import { type Parse, tryRead } from '../values/schema-trial.ts';
import { fieldOf, withField } from './field-paths.ts';
import type { IndexLayout } from './layout.ts';

/**
 * Returns the indexed fields that are in the schema's output but not in the value to store. Omits a field that the
 * stored entry already lacked, because its value may be a fallback.
 */
export function unstoredFields(indexes: readonly IndexLayout[], before: unknown, put: EncodedValue): string[] {
  const unstored: string[] = [];
  for (const { definition } of indexes) {
    for (const field of definition.fields) {
      if (fieldOf(put.json, field) !== undefined || fieldOf(put.output, field) === undefined) continue;
      if (before === undefined || fieldOf(before, field) !== undefined) unstored.push(field);
    }
  }
  return unstored;
}

/**
 * Returns `put` with `fields` copied from the schema's output into the stored value, or `put` itself if the schema
 * would reject the result.
 */
export async function withOutputOf<Put extends EncodedValue>(
  parse: Parse,
  put: Put,
  fields: readonly string[],
): Promise<Put> {
  const withDigits: unknown = LOSSLESS_JSON.parse(put.text, keepDigits);
  const text = JSON.stringify(
    fields.reduce((json, field) => withField(json, field, fieldOf(put.output, field)), withDigits),
  );
  const json: unknown = JSON.parse(text);
  const read = await tryRead(parse, json);
  return read.type === 'accepted' ? { ...put, text, json, output: read.output } : put;
}

function keepDigits(_name: string, value: unknown, { source }: { readonly source: string }): unknown {
  return typeof value === 'number' ? LOSSLESS_JSON.rawJSON(source) : value;
}
