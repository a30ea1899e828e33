/**
 * Recognizes a relative path that was meant as something else, such as a bucket. A backup to it would seem to work, but
 * lie in the working directory, which is often lost with the store. No message quotes it, because it may hold a secret.
 */

/** No pattern matches a path that starts with `./`, `../`, `/` or a Windows drive. */
const MISTAKES: readonly (readonly [pattern: RegExp, why: string])[] = [
  [/^["'`\p{Pi}\p{Pf}]|^\\+["']/u, 'starts with a quotation mark, which no shell has removed'],
  [/^\s/, 'starts with white space'],
  [/^~/, 'starts with ~, which no shell has expanded'],
  [/^[$%{<]/, 'starts with a variable or a placeholder that was not replaced'],
  [/^(undefined|null)([/\\]|$)/, 'starts with the value of a variable that is not set'],
  [/^(?!\.{0,2}[/\\]|[a-z]:).*[\r\n]/is, 'has a carriage return or a line feed, as from the end of a line in a file'],
  // A colon in a time of day, as from `date -Iseconds`, is no mistake.
  [/^(?![a-z]:)[^/\\:]*(?!(?<=\d\d):\d\d(?!\d)):|^(s3|gs|https?);?\/\//i, 'looks like a remote address'],
];

/** Returns what is wrong with a path and what to write instead, as the rest of a sentence about it, or else null. */
export function describeMistake(path: string): string | null {
  const [, why] = MISTAKES.find(([pattern]) => pattern.test(path)) ?? [];
  if (why === undefined) return null;
  const remedy =
    'Write s3://BUCKET/PREFIX for the bucket of a continuous backup, or else a path that starts with / or ./';
  return `${why}, and names a local folder in the working directory. ${remedy}`;
}

/** Returns a mistyped path without what may be credentials, as in `s3:KEY:SECRET@host` or `:s3,secret=…:bucket`. */
export function withoutCredentials(path: string): string {
  return /[?=]/.test(path) ? '…' : path.replace(/^.*@/s, '…@');
}
