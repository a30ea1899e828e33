import type { Program } from '../../program.ts';

interface Progress {
  readonly startedAtMs: number;
  hasHeaders: boolean;
}

const lists = new WeakMap<object, ConnectionList>();

/**
 * The connections of an HTTP server, each represented by its parser. Node's native `ConnectionsList` measures
 * `headersTimeout` and `requestTimeout` on the real clock, and orders idle connections by their memory address.
 */
export class ConnectionList {
  readonly #program: Program;
  readonly #parsers = new Set<object>();
  /** The parsers that are in the middle of a request, or wait for their first one. */
  readonly #active = new Map<object, Progress>();

  /** Returns the list that replaces a native `ConnectionsList`, which stays empty. */
  static replacing(native: object, program: Program): ConnectionList {
    const existing = lists.get(native);
    if (existing !== undefined && existing.#program === program) return existing;
    const list = new ConnectionList(program);
    lists.set(native, list);
    Object.assign(native, {
      all: () => [...list.#parsers],
      idle: () => [...list.#parsers].filter((parser) => !list.#active.has(parser)),
      expired: list.#takeExpired.bind(list),
    });
    return list;
  }

  private constructor(program: Program) {
    this.#program = program;
  }

  onRequestStart(parser: object): void {
    this.#parsers.add(parser);
    this.#active.set(parser, { startedAtMs: this.#program.host.now(), hasHeaders: false });
  }

  onHeaders(parser: object): void {
    const progress = this.#active.get(parser);
    if (progress !== undefined) progress.hasHeaders = true;
  }

  onRequestEnd(parser: object): void {
    this.#active.delete(parser);
  }

  remove(parser: object): void {
    this.#parsers.delete(parser);
    this.#active.delete(parser);
  }

  /** Returns the requests that have taken too long, each only once. A timeout of 0 is no limit. */
  #takeExpired(headersTimeoutMs: number, requestTimeoutMs: number): object[] {
    const isSwapped = requestTimeoutMs > 0 && headersTimeoutMs > requestTimeoutMs;
    const headersLimitMs = (isSwapped ? requestTimeoutMs : headersTimeoutMs) || Infinity;
    const requestLimitMs = (isSwapped ? headersTimeoutMs : requestTimeoutMs) || Infinity;
    const expired: object[] = [];
    for (const [parser, { startedAtMs, hasHeaders }] of this.#active) {
      const ageMs = this.#program.host.now() - startedAtMs;
      if (ageMs > requestLimitMs || (!hasHeaders && ageMs > headersLimitMs)) expired.push(parser);
    }
    for (const parser of expired) this.#active.delete(parser);
    return expired;
  }
}
