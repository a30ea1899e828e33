import { formatBytes } from '../../kernel/size.ts';
import type { Terminal } from '../terminal.ts';

const REDRAW_INTERVAL_MS = 100;
/**
 * Initial interval between progress lines in a log. It also delays the first line, so that a quick command prints none.
 */
const PLAIN_INTERVAL_MS = 2_000;
const PLAIN_INTERVAL_MS_MAX = 30_000;

/**
 * Shows the progress of a long command on stderr. A terminal gets one line that is redrawn. Anything else, such as a
 * log, gets plain lines at growing intervals, without repeats. With `isJson` those lines are JSON, like the
 * errors.
 */
export class ProgressLine implements Disposable {
  readonly #terminal: Terminal;
  readonly #isJson: boolean;
  readonly #now: () => number;
  #intervalMs = PLAIN_INTERVAL_MS;
  #dueAtMs: number;
  #lastPlainLine: string | null = null;

  constructor(terminal: Terminal, isJson: boolean, now: () => number = () => performance.now()) {
    this.#terminal = terminal;
    this.#isJson = isJson;
    this.#now = now;
    this.#dueAtMs = terminal.isStderrTty ? 0 : now() + PLAIN_INTERVAL_MS;
  }

  /** Cheap enough to call for every key: `describe` runs only when a line is due. */
  update(describe: () => string): void {
    const nowMs = this.#now();
    if (nowMs < this.#dueAtMs) return;
    if (this.#terminal.isStderrTty) {
      this.#dueAtMs = nowMs + REDRAW_INTERVAL_MS;
      return this.#terminal.progress(describe());
    }
    this.#intervalMs = Math.min(PLAIN_INTERVAL_MS_MAX, 1.5 * this.#intervalMs);
    this.#dueAtMs = nowMs + this.#intervalMs;
    const progress = describe();
    if (progress === this.#lastPlainLine) return;
    this.#lastPlainLine = progress;
    this.#terminal.warn(this.#isJson ? JSON.stringify({ progress }) : progress);
  }

  /** Clears the line, so that other output can follow. */
  [Symbol.dispose](): void {
    this.#terminal.progress(null);
  }
}

/** Formats progress in bytes, such as `1.0 MB of 4.0 MB (25%)`. `total` is null if it is unknown. */
export function describeBytes(done: number, total: number | null): string {
  if (total === null || total === 0) return formatBytes(done);
  return `${formatBytes(done)} of ${formatBytes(total)} (${Math.floor((100 * done) / total)}%)`;
}
