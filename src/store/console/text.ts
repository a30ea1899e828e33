/**
 * Shows any bytes as text. Invalid UTF-8 becomes `\xff`, and control, bidirectional and invisible characters become
 * `\n` or `\u202e`. The same escapes are read from URLs and search fields, so every key can be named.
 */

import { isUtf8 } from 'node:buffer';
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import { formatBytes } from '../../kernel/size.ts';
import { printable } from '../../kernel/text/printable.ts';
import { toByteString } from '../api/byte-string.ts';
import { type Bytes, toText } from '../client/kv/bytes.ts';

/** Matches a run of well-formed UTF-8 in a byte string (The Unicode Standard, table 3-7), or else one invalid byte. */
const UTF8_RUN =
  /((?:[^\x80-\xff]|[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf])+)|./gs;
/** Emoji sequences need the zero-width joiner, so it is kept after a pictograph. */
const HIDDEN = /((?:(?!(?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}]\ufe0f?)\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])+)/u;
const ESCAPE = /\\(?:x[\da-f]{2}|u[\da-f]{4}|[\\nrt])/gi;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '\\': '\\' };
const NAME_BYTES_MAX = 200;
/** Number of characters that `shortText` keeps at each end of a long text. */
const END_CHARACTERS = 80;
/** A string, an empty object or array, a punctuation mark, or a number or literal. Only valid JSON is matched against it. */
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s"[\]{},:]+/g;
const JSON_BYTES_MAX = 256 << 10;
/** Indentation grows with the square of the depth, so JSON that would grow more than this is not formatted. */
const JSON_GROWTH_MAX = 8;

interface Part {
  readonly text: string;
  readonly isEscape: boolean;
}

function split(bytes: Uint8Array): Part[] {
  const parts: Part[] = [];
  const add = (text: string, isEscape: boolean): void => {
    if (text === '') return;
    const before = isEscape && parts.at(-1)?.isEscape ? parts.pop() : undefined;
    parts.push({ text: (before?.text ?? '') + text, isEscape });
  };
  for (const { 0: all, 1: valid, index } of toByteString(bytes).matchAll(UTF8_RUN)) {
    if (valid === undefined) add(`\\x${all.charCodeAt(0).toString(16)}`, true);
    else {
      const pieces = toText(bytes.subarray(index, index + valid.length)).split(HIDDEN);
      for (const [at, piece] of pieces.entries()) add(at % 2 === 0 ? piece : escapeAll(piece), at % 2 === 1);
    }
  }
  return parts;
}

function escapeAll(hidden: string): string {
  return printable(hidden).replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Returns the form of `bytes` for a URL or a search field. */
export function escapeBytes(bytes: Uint8Array): string {
  return split(bytes)
    .map(({ text, isEscape }) => (isEscape ? text : text.replaceAll('\\', '\\\\')))
    .join('');
}

/** Reverses `escapeBytes`. A backslash that starts no escape stands for itself. */
export function unescapeBytes(escaped: string): Uint8Array {
  const chunks: Uint8Array[] = [];
  let [text, end] = ['', 0];
  for (const { 0: found, index } of escaped.matchAll(ESCAPE)) {
    text += escaped.slice(end, index);
    end = index + found.length;
    const [kind, code] = [found.charAt(1), Number.parseInt(found.slice(2), 16)];
    if (kind === 'x') {
      chunks.push(Buffer.from(text), Uint8Array.of(code));
      text = '';
    } else text += kind === 'u' ? String.fromCharCode(code) : (SHORT_ESCAPES[kind] ?? found);
  }
  return Buffer.concat([...chunks, Buffer.from(text + escaped.slice(end))]);
}

/**
 * Returns the byte sequences that a typed text may mean: first with its escapes decoded, as in a link, and then
 * literally. Pages show a backslash unescaped, so `C:\temp` on a page may contain a tab or a backslash.
 */
export function readingsOf(typed: string): readonly [Uint8Array, ...Uint8Array[]] {
  const [unescaped, literal] = [unescapeBytes(typed), Buffer.from(typed)];
  return literal.equals(unescaped) ? [unescaped] : [unescaped, literal];
}

/** Returns what `inline` shows, as plain text. A long text keeps its end too, because ids often differ only there. */
export function shortText(content: Bytes): string {
  const parts = split(typeof content === 'string' ? Buffer.from(content) : content);
  const characters = [...parts.map(({ text }) => text).join('')];
  if (characters.length > 2 * END_CHARACTERS)
    characters.splice(END_CHARACTERS, characters.length - 2 * END_CHARACTERS, '…');
  return characters.join('');
}

/** Renders a key, name or short value on one line, isolated from the direction of the text around it. */
export function inline(content: Bytes, bytesMax: number = NAME_BYTES_MAX): Html {
  const { shown, rest } = truncate(content, bytesMax);
  return html`<bdi class="data">${marked(shown)}</bdi>${rest > 0 && html`<span class="quiet">…</span>`}`;
}

/** Renders a value or a stack trace with its line breaks and tabs. */
export function block(content: Bytes, bytesMax: number): Html {
  const { shown, rest } = truncate(content, bytesMax);
  const lines = toByteString(shown).split(/([\n\t]+)/);
  const parts = lines.map((line, at) => (at % 2 === 0 ? marked(Buffer.from(line, 'latin1')) : line));
  // The parser drops a newline that directly follows <pre>.
  return html`<pre class="data">\n${parts}</pre>${rest > 0 && html`<p class="quiet">${formatBytes(rest)} more not shown.</p>`}`;
}

/** Renders a value like `block`, and indents it if it is JSON. A value of up to `bytesMax` is shown whole. */
export function valueBlock(content: Bytes, bytesMax: number): Html {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  const formatted = formatJson(bytes);
  return block(formatted, bytes.length <= bytesMax ? formatted.length : bytesMax);
}

/**
 * Indents a JSON object or array, and returns anything else as it is. Only white space between tokens changes, so big
 * numbers, duplicate keys, the order of keys and escapes stay as they are stored.
 */
export function formatJson(bytes: Uint8Array): Uint8Array {
  if (bytes.length > JSON_BYTES_MAX || !isUtf8(bytes)) return bytes;
  const text = Buffer.from(bytes).toString();
  if (!/^\s*[[{]/.test(text)) return bytes;
  try {
    JSON.parse(text);
  } catch {
    return bytes;
  }
  let [formatted, newline] = ['', '\n'];
  for (const [token] of text.matchAll(JSON_TOKEN)) {
    if (token === '{' || token === '[') {
      newline += '  ';
      formatted += token + newline;
    } else if (token === '}' || token === ']') {
      newline = newline.slice(0, -2);
      formatted += newline + token;
    } else if (token === ',') formatted += token + newline;
    else if (token === ':') formatted += ': ';
    else formatted += /^[[{]/.test(token) ? token.replace(/\s/g, '') : token;
    if (formatted.length > JSON_GROWTH_MAX * text.length) return bytes;
  }
  return Buffer.from(formatted);
}

function marked(bytes: Uint8Array): Content {
  return split(bytes).map(({ text, isEscape }) => (isEscape ? html`<span class="escape">${text}</span>` : text));
}

/** Cuts at a character boundary, so that the cut does not look like invalid UTF-8. */
function truncate(content: Bytes, bytesMax: number): { readonly shown: Uint8Array; readonly rest: number } {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  let end = Math.min(bytes.length, bytesMax);
  while (end > bytesMax - 3 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end -= 1;
  return { shown: bytes.subarray(0, end), rest: bytes.length - end };
}
