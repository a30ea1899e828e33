/** Parsers for values as Go's `flag` package reads them. Each returns null for invalid text. */

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
};
const DURATION_PART = /(\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h)/g;
/** Go counts nanoseconds in 64 bits. */
const DURATION_MS_MAX = 2 ** 63 / 1e6;

export function parseGoBoolean(text: string): boolean | null {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true;
  return /^(0|f|F|false|FALSE|False)$/.test(text) ? false : null;
}

/** Accepts a sign, underscores between digits, and the prefixes `0x`, `0o`, `0b` and `0` (octal). */
export function parseGoInteger(text: string): number | null {
  const [, sign, digits] = /^([+-]?)(\d(?:_?[\da-z])*)$/i.exec(text) ?? [];
  const plain = digits?.replaceAll('_', '').replace(/^0(?=\d)/, '0o') ?? '';
  if (!/^(\d+|0x[\da-f]+|0o[0-7]+|0b[01]+)$/i.test(plain) || BigInt(plain) >= 2n ** 64n) return null;
  return sign === '-' ? 0 - Number(plain) : Number(plain);
}

/** Parses a duration such as `1h30m` or `1.5s`, and returns milliseconds. */
export function parseGoDuration(text: string): number | null {
  const unsigned = text.replace(/^[+-]/, '');
  if (unsigned === '0') return 0;
  if (unsigned === '' || unsigned.replaceAll(DURATION_PART, '') !== '') return null;
  let totalMs = 0;
  for (const [, amount, unit = ''] of unsigned.matchAll(DURATION_PART))
    totalMs += Number(amount) * Number(UNIT_MS[unit]);
  if (totalMs >= DURATION_MS_MAX) return null;
  return text.startsWith('-') ? -totalMs : totalMs;
}
