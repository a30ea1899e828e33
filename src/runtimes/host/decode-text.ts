export const NOT_UTF8 = 'it is not UTF-8 text: save it as UTF-8, without compression';

const decoder = new TextDecoder('utf-8', { fatal: true });

/** Decodes an input or config file, without its byte order mark. Returns null unless it is UTF-8 text. */
export function decodeText(bytes: Uint8Array): string | null {
  // Reject NUL bytes. They indicate UTF-16 without a byte order mark, which is often also valid UTF-8.
  if (bytes.includes(0)) return null;
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}
