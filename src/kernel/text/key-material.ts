/** Recognizes a key that was given in place of a path, so that an error does not print it. */

/** Stands for such a value in a message. */
export const KEY_NOT_SHOWN = '(not shown, because it looks like a key)';

const PATH_LENGTH_MAX = 1_024;
const KEY_FORMS = [
  /PRIVATE KEY/, // damaged PEM
  /\p{Cc}.{16}|.{16}\p{Cc}/su, // several lines, or DER
  /^\{\s*"/, // JWK
  /^(0x)?([0-9a-f]{2}[: ]?){16,}$/i,
  /^[\w+/-]{20,}==?$/, // base64 with padding
];
/** Long paths can match too, but have few capitals. In base64, about four in ten characters are capitals. */
const BASE64_RUN = /[\w+/-]{32,}/g;
const CAPITALS_SHARE_MIN = 0.2;

/** This is a guess, so use it only to word a message, and never to refuse a value. */
export function looksLikeKey(value: string): boolean {
  const text = value.trim();
  if (text.length > PATH_LENGTH_MAX || KEY_FORMS.some((form) => form.test(text))) return true;
  const runs: readonly string[] = text.match(BASE64_RUN) ?? [];
  return runs.some((run) => run.replaceAll(/[^A-Z]/g, '').length >= CAPITALS_SHARE_MIN * run.length);
}

export function quoteUnlessKey(value: string): string {
  return looksLikeKey(value) ? KEY_NOT_SHOWN : `'${value}'`;
}
