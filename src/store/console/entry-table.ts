/** Shows JSON values as a table, with a column for each top-level field. */
import { isUtf8 } from 'node:buffer';
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import { LOSSLESS_JSON } from '../client/kv/json-value.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import { note } from '../pages/elements.ts';
import { isFields } from '../recipes/collection/json-parts.ts';
import { link, table, url } from './html.ts';
import { keyParameters } from './key-links.ts';
import { escapeBytes, inline } from './text.ts';

const COLUMNS_MAX = 7;
const HEADING_BYTES_MAX = 40;
const CELL_BYTES = 60;
/** A cell of up to this many characters, such as a timestamp, is never cut to fit the page. */
const SHORT_LENGTH_MAX = 24;
const PREVIEW_BYTES = 100;
const JSON_BYTES_MAX = 256 << 10;

type Fields = ReadonlyMap<string, unknown>;

/**
 * Renders entries as a table.
 * @param indexedFields  the fields to show in the first columns
 */
export function entryTable(
  prefix: Uint8Array,
  entries: readonly KeyValue[],
  indexedFields: readonly string[],
  ifEmpty: Content,
): Html {
  const parsed = entries.map(fieldsOf);
  const present = new Set(parsed.flatMap((fields) => [...(fields?.keys() ?? [])]));
  const indexed = indexedFields.map((path) => path.replace(/\..*/s, '')).filter((name) => present.has(name));
  const columns = [...new Set([...indexed, ...present])].slice(0, COLUMNS_MAX);
  const hasOtherValues = parsed.includes(null);
  const rows = entries.map(({ key, value }, at): Content[] => {
    const fields = parsed[at] ?? null;
    const name = key.length > prefix.length ? inline(key.subarray(prefix.length)) : '(empty key)';
    return [
      link(url('key', keyParameters('key', key)), name),
      ...columns.map((column) => fields?.has(column) === true && cell(fields.get(column))),
      ...(hasOtherValues ? [fields === null && clipped(inline(value, PREVIEW_BYTES))] : []),
    ];
  });
  const headings = columns.map((name) => escapeBytes(Buffer.from(name).subarray(0, HEADING_BYTES_MAX)));
  const hidden = present.size - columns.length;
  return html`<div class="entries">${table(['Key', ...headings, ...(hasOtherValues ? ['Value'] : [])], rows, ifEmpty)}</div>
${hidden > 0 && note(html`${hidden} more ${hidden === 1 ? 'field is' : 'fields are'} not shown. Open an entry to see all of it.`)}`;
}

/**
 * Parses a value's fields. Returns null unless it is a non-empty JSON object that is small enough to parse on each page
 * refresh.
 */
function fieldsOf({ value, valueText }: KeyValue): Fields | null {
  if (value.length > JSON_BYTES_MAX || !isUtf8(value) || !/^\s*\{/.test(valueText)) return null;
  try {
    // A program in another language may have written a number that JavaScript would round.
    const json = /\d{16}/.test(valueText) ? LOSSLESS_JSON.parse(valueText, keepDigits) : JSON.parse(valueText);
    const fields = isFields(json) ? Object.entries(json) : [];
    return fields.length === 0 ? null : new Map(fields);
  } catch {
    return null;
  }
}

function keepDigits(_key: string, value: unknown, { source }: { source: string }): unknown {
  return typeof value === 'number' ? LOSSLESS_JSON.rawJSON(source) : value;
}

/** Wraps content so that it is truncated with an ellipsis if its column is too narrow. */
function clipped(content: Content): Html {
  return html`<span class="clipped"><span>${content}</span></span>`;
}

/**
 * Renders a value as a cell. A string is quoted only if it could be mistaken for another type, which matches the syntax
 * of index lookups.
 */
function cell(value: unknown): Content {
  const isPlainString = typeof value === 'string' && !/^(\s|$|["[{]|(true|false|null|-?\d[\d.e+-]*)$)/i.test(value);
  try {
    const text = isPlainString ? value : JSON.stringify(value);
    return text.length > SHORT_LENGTH_MAX ? clipped(inline(text, CELL_BYTES)) : inline(text);
  } catch {
    return html`<span class="quiet">nested too deeply</span>`;
  }
}
