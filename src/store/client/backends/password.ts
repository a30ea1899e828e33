/**
 * Strips what a password file adds around the password: a byte order mark, the final line end, and blank lines after
 * it. Trailing spaces on the last line are kept. This runs when a password is set and at login, because `$(cat FILE)`
 * keeps a CR, and `readFileSync` or a Kubernetes secret keeps everything.
 */
export function normalizePassword(given: string): string {
  const text = given.replace(/^\ufeff+/, '');
  const contentLength = text.trimEnd().length;
  const lineEnd = text.slice(contentLength).search(/[\r\n]/);
  return lineEnd === -1 ? text : text.slice(0, contentLength + lineEnd);
}
