/**
 * Drops what a password file has around the password: a byte order mark, the final line end, and blank lines after it.
 * Spaces at the end of the last line stay. It is applied when a password is set and at login, because `$(cat FILE)`
 * keeps a CR, and `readFileSync` or a Kubernetes secret keeps everything.
 */
export function normalizePassword(given: string): string {
  const text = given.replace(/^\ufeff+/, '');
  const contentLength = text.trimEnd().length;
  const lineEnd = text.slice(contentLength).search(/[\r\n]/);
  return lineEnd === -1 ? text : text.slice(0, contentLength + lineEnd);
}
