/**
 * Stores the computed fields that an index uses. The codec stores those that it knows of, but a collection that does not
 * declare the index may learn of it only after a value has been encoded.
 */
import { LOSSLESS_JSON } from '../../../client/kv/json-value.ts';
import type { EncodedValue } from '../entry-codec.ts';
import { type Parse, tryRead } from '../values/schema-trial.ts';
import { fieldOf, withField } from './field-paths.ts';
import type { IndexLayout } from './layout.ts';

/** Returns the indexed fields that only the output has. One that the entry already lacked may have a fallback, and stays out. */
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

/** Returns `put` with the output of the fields, or `put` itself if the schema could not read that. */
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
