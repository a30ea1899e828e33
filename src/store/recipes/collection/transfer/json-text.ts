/** Scans valid JSON as text, which keeps every digit of its numbers and the order of its fields. */

/** Returns the position of the comma or the brace that follows a field's value. */
export function endOfValue(json: string, start: number): number {
  let depth = 0;
  for (let at = start; ; at += 1) {
    const character = json[at];
    if (character === '"') at = endOfString(json, at) - 1;
    else if (character === '{' || character === '[') depth += 1;
    else if (depth === 0 && (character === ',' || character === '}')) return at;
    else if (character === '}' || character === ']') depth -= 1;
  }
}

/** Returns the position after the string whose opening quote is at `start`. */
export function endOfString(json: string, start: number): number {
  let at = start + 1;
  while (json[at] !== '"') at += json[at] === '\\' ? 2 : 1;
  return at + 1;
}

export function withoutWhiteSpace(json: string): string {
  let compact = '';
  let at = 0;
  for (let quote = json.indexOf('"'); quote !== -1; quote = json.indexOf('"', at)) {
    const end = endOfString(json, quote);
    compact += json.slice(at, quote).replace(/\s/g, '') + json.slice(quote, end);
    at = end;
  }
  return compact + json.slice(at).replace(/\s/g, '');
}

/**
 * Escapes Unicode line separators. JSON allows them in strings, but editors and many line readers treat them as line
 * breaks.
 */
export function escapeLineSeparators(json: string): string {
  return json.replace(/[\u0085\u2028\u2029]/g, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * Unescapes Unicode line separators, to match `JSON.stringify`, so that an import restores the bytes that a collection
 * stored.
 */
export function unescapeLineSeparators(json: string): string {
  return json.replace(/\\\\|\\u(?:0085|2028|2029)/g, (found) => (found === '\\\\' ? found : JSON.parse(`"${found}"`)));
}

/** Returns the first integer that a JavaScript number may not hold exactly. */
export function findUnsafeInteger(json: string): string | undefined {
  const token = /"|-?\d[\d.e+-]*/gi;
  for (let found = token.exec(json); found !== null; found = token.exec(json)) {
    const [text] = found;
    if (text === '"') token.lastIndex = endOfString(json, found.index);
    else if (/^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text))) return text;
  }
  return undefined;
}
