import { printable } from '../../kernel/text/printable.ts';
import type { Log, LogFields } from '../../runtimes/host/log.ts';
import { toJsonLine } from './json.ts';

/** Rate limit for similar lines. Lines over the limit are only counted. */
const LINES_PER_MINUTE = 10;
const MINUTE_MS = 60_000;

/**
 * Events that report a change of the member's state. They bypass the rate limit, so that the log never ends on a stale
 * state.
 */
const STATE_CHANGES = new Set([
  'leading',
  'following',
  'leaderless',
  'members',
  'lagging',
  'caughtUp',
  'alarm',
  'auth',
]);

/** Events omitted from the text log, because the command's own output or exit already shows them. */
const SHOWN_ELSEWHERE = new Set(['serving', 'stopping', 'stopped', 'failed']);

/** Per-request events. They have their own rate limits and escaping, and writing them must never block. */
const REQUEST_EVENTS = new Set(['audit', 'slowRequest', 'largeRequest']);

type WriteLine = (line: string) => void;

export interface LogEntry extends LogFields {
  readonly time: string;
  readonly message: string;
  /** Number of similar lines suppressed before this one. */
  readonly repeats?: number;
}

export function asText({ time, message, repeats }: LogEntry): string {
  return `${time} ${printable(message)}${repeats === undefined ? '' : ` (${repeats} similar lines suppressed)`}`;
}

/** Creates a member's logger, which writes text or JSON lines. */
export function createLogger(member: string, form: 'text' | 'json', write: WriteLine, writeRequest: WriteLine): Log {
  const format = (entry: LogEntry): string =>
    form === 'json' ? toJsonLine({ ...entry, member }).trimEnd() : `${printable(member)}: ${asText(entry)}`;
  const limited = new RateLimitedLogger((entry) => {
    if (form === 'json' || !SHOWN_ELSEWHERE.has(entry.event)) write(format(entry));
  });
  return (message, fields) => {
    if (fields === undefined || !REQUEST_EVENTS.has(fields.event)) limited.note(message, fields);
    else writeRequest(format({ time: new Date().toISOString(), ...fields, message }));
  };
}

interface RateWindow {
  sinceMs: number;
  lines: number;
  /** Number of lines suppressed since the last one written. */
  repeats: number;
}

/** A logger that adds timestamps and rate-limits similar lines. Lines are similar if they differ only in numbers. */
export class RateLimitedLogger {
  readonly #write: (entry: LogEntry) => void;
  readonly #now: () => number;
  readonly #kinds = new Map<string, RateWindow>();
  #last = '';

  constructor(write: (entry: LogEntry) => void, now: () => number = Date.now) {
    this.#write = write;
    this.#now = now;
  }

  note(line: string, fields: LogFields = { level: 'info', event: 'note' }): void {
    const nowMs = this.#now();
    const name = line.replaceAll(/\d+/g, '#');
    let kind = this.#kinds.get(name);
    if (kind === undefined || nowMs - kind.sinceMs > MINUTE_MS) {
      kind = { sinceMs: nowMs, lines: 0, repeats: kind?.repeats ?? 0 };
      this.#kinds.set(name, kind);
    }
    // Suppress consecutive duplicates, such as those caused by a rejected peer that keeps reconnecting.
    if (line === this.#last || (kind.lines === LINES_PER_MINUTE && !STATE_CHANGES.has(fields.event))) {
      kind.repeats += 1;
      return;
    }
    const repeats = kind.repeats === 0 ? {} : { repeats: kind.repeats };
    this.#write({ time: new Date(nowMs).toISOString(), ...fields, message: line, ...repeats });
    kind.lines += 1;
    kind.repeats = 0;
    this.#last = line;
  }
}
