/** The rules that make a request's header fields well-formed (RFC 9113, sections 8.1 to 8.5). */

/** Visible ASCII, except upper-case letters and the colon. */
const NAME = /^[!-9;-@[-~]+$/;
const FORBIDDEN_IN_VALUE = /[\0\r\n]|^[ \t]|[ \t]$/;
const REQUEST_PSEUDO_HEADERS: ReadonlySet<string> = new Set([':method', ':scheme', ':authority', ':path']);
const CONNECTION_SPECIFIC: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

/** A decoded header block. The values of a repeated field are joined with commas. */
export class Headers extends Map<string, string> {
  /** Size of all fields, calculated as in RFC 7541, section 4.1. */
  bytes = 0;
  #pseudoHeaders = 0;
  #isMalformed = false;

  /** @param isValid  the result of `isValidField`, which the decoder computes once for each entry of its table */
  add(name: string, value: string, isValid: boolean): void {
    const before = this.get(name);
    if (!isValid) this.#isMalformed = true;
    if (name.startsWith(':')) {
      // Pseudo-headers come first, and once each.
      if (before !== undefined || this.size > this.#pseudoHeaders) this.#isMalformed = true;
      this.#pseudoHeaders += 1;
    }
    this.set(name, before === undefined ? value : `${before},${value}`);
  }

  get isValidRequest(): boolean {
    if (this.#isMalformed || Number.isNaN(this.contentLength)) return false;
    const method = this.get(':method');
    const path = this.get(':path');
    if (method === 'CONNECT') return this.has(':authority') && this.#pseudoHeaders === 2;
    if (!method || !this.get(':scheme') || path === undefined) return false;
    return path.startsWith('/') || (path === '*' && method === 'OPTIONS');
  }

  get areValidTrailers(): boolean {
    return !this.#isMalformed && this.#pseudoHeaders === 0;
  }

  /** The declared size of the body: null if there is none, and NaN if it is not a number. */
  get contentLength(): number | null {
    const text = this.get('content-length');
    if (text === undefined) return null;
    return /^\d+$/.test(text) ? Number(text) : Number.NaN;
  }
}

/** Whether a header field is valid in a request, regardless of its position. */
export function isValidField(name: string, value: string): boolean {
  if (FORBIDDEN_IN_VALUE.test(value)) return false;
  if (name.startsWith(':')) return REQUEST_PSEUDO_HEADERS.has(name);
  if (name === 'te') return value.toLowerCase() === 'trailers';
  return NAME.test(name) && !CONNECTION_SPECIFIC.has(name);
}
