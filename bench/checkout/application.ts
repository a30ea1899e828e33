import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

/** Time for a request, beyond the duration of a turn. */
const REPLY_MS_MAX = 120_000;

export type Database =
  | { readonly type: 'postgres'; readonly port: number; readonly hasSeparateStatements: boolean }
  | { readonly type: 'embedded'; readonly directory: string }
  | {
      readonly type: 'members';
      readonly addresses: readonly string[];
      readonly namespaces: number | null;
      readonly batchCompletions: boolean;
    };

export type Request =
  | { readonly type: 'open'; readonly database: Database; readonly products: number }
  | { readonly type: 'turn'; readonly durationMs: number }
  /** Fails unless stock, orders and payments add up. */
  | { readonly type: 'audit' };

export interface Turn {
  readonly orders: number;
  /** Until the last order's job has run. */
  readonly elapsedMs: number;
}

export interface Replies {
  readonly open: 'done';
  readonly turn: Turn;
  readonly audit: 'done';
}

/** Starts and controls an `application-process.ts`. */
export class Application implements AsyncDisposable {
  readonly name: string;
  readonly #child: ChildProcess = fork(join(import.meta.dirname, 'application-process.ts'));
  readonly #exited = once(this.#child, 'exit');
  readonly #interrupted: AbortSignal;

  constructor(name: string, interrupted: AbortSignal) {
    this.name = name;
    this.#interrupted = interrupted;
  }

  async ask<Asked extends Request>(request: Asked): Promise<Replies[Asked['type']]> {
    const timeoutMs = Math.ceil(REPLY_MS_MAX + (request.type === 'turn' ? request.durationMs : 0));
    const signal = AbortSignal.any([this.#interrupted, AbortSignal.timeout(timeoutMs)]);
    const replied = once(this.#child, 'message', { signal }).catch(() => null);
    this.#child.send(request);
    const reply = await Promise.race([replied, this.#exited.then(() => null)]);
    if (reply !== null) return reply[0];
    const failure = signal.aborted ? `did not finish within ${timeoutMs} ms` : 'failed';
    throw new Error(`the application of ${this.name} ${failure} in the step "${request.type}"`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}
