import { once } from 'node:events';
import { join } from 'node:path';
import type { OpenOptions } from '../../src/exports/coterie.ts';
import { Child } from '../child.ts';

/** Time for a request, beyond the duration of a turn. */
const REPLY_MS_MAX = 120_000;

export type Database =
  | { readonly type: 'postgres'; readonly port: number; readonly hasSeparateStatements: boolean }
  | {
      readonly type: 'embedded';
      readonly directory: string;
      readonly options?: OpenOptions;
      /** The URL of the module with `open`. Default: the working tree's. */
      readonly entryPoint?: string;
    }
  | {
      readonly type: 'members';
      readonly addresses: readonly string[];
      readonly namespaces: number | null;
      readonly batchCompletions: boolean;
      /** The URL of the module with `connect`. Default: the working tree's. */
      readonly entryPoint?: string;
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
  /** Of the application's process, with all of its threads. */
  readonly cpuUs: number;
}

export interface Replies {
  readonly open: 'done';
  readonly turn: Turn;
  readonly audit: 'done';
}

export interface ApplicationCalls {
  handle(request: Request): Promise<Replies[Request['type']]>;
}

/** Starts and controls an `application-process.ts`. */
export class Application implements AsyncDisposable {
  readonly name: string;
  readonly #child = new Child<ApplicationCalls>(join(import.meta.dirname, 'application-process.ts'));
  readonly #interrupted: AbortSignal;

  constructor(name: string, interrupted: AbortSignal) {
    this.name = name;
    this.#interrupted = interrupted;
  }

  get pid(): number {
    return this.#child.pid;
  }

  async ask<Asked extends Request>(request: Asked): Promise<Replies[Asked['type']]> {
    const timeoutMs = Math.ceil(REPLY_MS_MAX + (request.type === 'turn' ? request.durationMs : 0));
    const signal = AbortSignal.any([this.#interrupted, AbortSignal.timeout(timeoutMs)]);
    const step = `the step "${request.type}" of the application of ${this.name}`;
    signal.throwIfAborted();
    const replied = this.#child.call('handle', request).catch((cause: unknown) => {
      throw new Error(`${step} failed`, { cause });
    });
    const reply = await Promise.race([replied, once(signal, 'abort').then(() => null)]);
    if (reply === null) throw new Error(`${step} did not finish within ${timeoutMs} ms`);
    return reply as Replies[Asked['type']];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#child[Symbol.asyncDispose]();
  }
}
