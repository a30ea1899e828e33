/** Calls the application's listeners, so that a listener that throws, rejects or hangs cannot harm the caller. */
import { describe } from '../../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../../../client/kv/errors.ts';
import { inNewTrace } from '../../../client/kv/traces.ts';
import { warn } from '../../../client/kv/warnings.ts';
import type { Job } from './job.ts';
import { describeFailure } from './job-failure.ts';

/** The events of a worker, with their listeners' arguments. Each concerns only the jobs of that worker. */
export interface WorkerEvents<T = unknown, Result = unknown> {
  /** The job's completion has been stored. */
  completed: [job: Job<T>, result: Result];
  /** A failed attempt has been stored. `willRetry` is false if the job is now in the `failed` state. */
  failed: [job: Job<T>, error: unknown, details: { readonly willRetry: boolean }];
  /** This worker has taken the job over from a worker whose lease ended. */
  stalled: [job: Job<T>];
}

type Listeners<T> = { readonly [Event in keyof WorkerEvents]: Set<(...given: WorkerEvents<T>[Event]) => unknown> };

export class JobEvents<T> {
  readonly #label: string;
  readonly #listeners: Listeners<T> = { completed: new Set(), failed: new Set(), stalled: new Set() };

  constructor(label: string) {
    this.#label = label;
  }

  /** Returns the listeners of an event, to add or remove `listener`. */
  listenersFor<Event extends keyof WorkerEvents>(event: Event, listener: unknown): Listeners<T>[Event] {
    if (!Object.hasOwn(this.#listeners, event)) {
      const advice = "for the worker's own errors, pass onError to work()";
      throw new InvalidArgumentError(
        `event must be 'completed', 'failed' or 'stalled': got ${describe(event)}; ${advice}`,
      );
    }
    if (typeof listener !== 'function')
      throw new InvalidArgumentError(`listener must be a function: got ${describe(listener)}`);
    return this.#listeners[event];
  }

  emit<Event extends keyof WorkerEvents>(event: Event, ...given: WorkerEvents<T>[Event]): void {
    for (const listener of [...this.#listeners[event]]) {
      callListener(`a '${event}' listener of ${this.#label}`, () => listener(...given));
    }
  }
}

/**
 * Calls a listener, and turns its errors into warnings. Does not await it, because a listener that closes the worker
 * would deadlock.
 */
export function callListener(name: string, listener: () => unknown): void {
  const call = async (): Promise<unknown> => inNewTrace(listener);
  call().catch((thrown: unknown) => warnOfFailure('workerFailed', `${name} threw`, thrown));
}

export function warnOfFailure(
  code: 'jobFailed' | 'handlerThrew' | 'workerFailed',
  what: string,
  thrown: unknown,
): void {
  const { error, stack } = describeFailure(thrown);
  warn(code, `${what}: ${error}`, stack);
}
