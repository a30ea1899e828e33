/** Reads a plain document, such as `{"_id":"u1","name":"Ada"}`, as an entry whose key is in one of its fields. */
import { describe } from '../../../../kernel/text/describe-value.ts';
import { isFields } from '../json-parts.ts';
import { EntryLineError, fieldSources, listFields, type ParsedEntryLine, parseJson, parseKey } from './entry-line.ts';
import { withoutTypeWrappers } from './extended-json.ts';
import { withoutWhiteSpace } from './json-text.ts';

/**
 * @param keyField  a field's name, or a path with dots
 * @throws EntryLineError
 */
export function parseDocument(source: string, keyField: string): ParsedEntryLine {
  const parsed = parseJson(source);
  if (!isFields(parsed)) throw new EntryLineError(`a document must be an object: got ${describe(parsed)}`);
  const text = withoutTypeWrappers(withoutWhiteSpace(source));
  const keySource = sourceAt(text, keyField);
  if (keySource === undefined) {
    const got = listFields(Object.keys(parsed));
    throw new EntryLineError(`a document must have the key's field "${keyField}": got ${got}`);
  }
  // An id that MongoDB holds as a double is exported as 7.0 or 1.2345678E+07.
  const number = Number(keySource);
  const key = parseKey(keyField, Number.isSafeInteger(number) ? String(number) : keySource);
  if (key === '') throw new EntryLineError(`"${keyField}" must not be empty`);
  return { key, text, json: JSON.parse(text), expiresAtMs: null };
}

function sourceAt(json: string | undefined, path: string): string | undefined {
  if (!json?.startsWith('{')) return undefined;
  const sources = fieldSources(json);
  const dot = path.indexOf('.');
  if (sources.has(path) || dot === -1) return sources.get(path);
  return sourceAt(sources.get(path.slice(0, dot)), path.slice(dot + 1));
}
