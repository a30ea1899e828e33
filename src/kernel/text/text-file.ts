/** Splits text at LF, CRLF and CR. */
export function splitLines(text: string): string[] {
  return text.split(/\r\n?|\n/);
}

export function withoutByteOrderMark(text: string): string {
  return text.startsWith('\ufeff') ? text.slice(1) : text;
}
