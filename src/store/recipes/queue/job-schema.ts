/**
 * A queue's schema. An add stores what a collection's `put` would, and a worker reads the value through the schema again.
 *
 * With a synchronous schema, an add takes no more turns than without one. An asynchronous schema takes longer for some
 * values than for others, so each add then also waits for the earlier ones to be sent.
 */
import { isRecord } from '../../../kernel/is-object.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { OpenTransaction } from '../../client/kv/transact/transact.ts';
import { explainOverflow } from '../collection/deep-values.ts';
import { runSteps } from '../collection/values/schema-steps.ts';
import { parseAtOnce } from '../collection/values/schema-trial.ts';
import type { StoredForms } from '../collection/values/stored-form.ts';
import { invalidValue, ValueEncoder } from '../collection/values/value-encoder.ts';
import { type DebounceOption, errorOfJob, type NewJob } from './producer/new-jobs.ts';
import type { HeldJob } from './worker/attempt/held-job.ts';

/** A call that adds jobs, in a transaction or by itself. */
type AddCall =
  { readonly transaction: OpenTransaction } | { readonly store: object; readonly signal: AbortSignal | undefined };

type GivenJob = NewJob<unknown> & DebounceOption;
type Jobs = readonly GivenJob[];
type Handler<T> = (job: HeldJob<T>) => unknown;

/** Decides what a queue stores of a value, and what its handler gets. */
export interface JobValues {
  /** Returns what to store, for `adds()`. */
  now(value: unknown): unknown;
  /** Calls `add` with what to store. */
  one<Options extends DebounceOption, R>(
    call: AddCall,
    value: unknown,
    options: Options,
    add: (value: unknown, options: Options) => R,
  ): R | Promise<Awaited<R>>;
  many<R>(call: AddCall, jobs: Jobs, add: (jobs: Jobs) => R): R | Promise<Awaited<R>>;
  beforeHandler<T>(handler: Handler<T>): Handler<T>;
}

export const UNCHECKED: JobValues = {
  now: (value) => value,
  one: (_call, value, options, add) => add(value, options),
  many: (_call, jobs, add) => add(jobs),
  beforeHandler: (handler) => handler,
};

/**
 * By store or transaction and then by name, because a queue may have many objects. A promise resolves when the latest add
 * that had to wait, and all before it, have been sent or refused.
 */
const latestAdds = new WeakMap<object, Map<string, Promise<void>>>();

export class JobSchema implements JobValues {
  readonly #name: string;
  readonly #forms: StoredForms;

  constructor(name: string, forms: StoredForms) {
    this.#name = name;
    this.#forms = forms;
  }

  now(value: unknown): unknown {
    return this.#withoutWaiting('adds()', this.#encode('a job', value));
  }

  one<Options extends DebounceOption, R>(
    call: AddCall,
    value: unknown,
    given: Options,
    add: (value: unknown, options: Options) => R,
  ): R | Promise<Awaited<R>> {
    const stored = this.#encode('a job', value);
    const options = { ...given }; // the caller may change its object meanwhile
    if ('transaction' in call && options.debounceKey === undefined)
      return add(this.#withoutWaiting('in(tx).add()', stored), options);
    return this.#inOrder(call, stored, (value) => add(value, options));
  }

  many<R>(call: AddCall, jobs: Jobs, add: (jobs: Jobs) => R): R | Promise<Awaited<R>> {
    if (!Array.isArray(jobs)) return add(jobs);
    const each = Array.from(jobs, (job, index) => this.#encodeAt(job, index));
    const stored = each.every((job): job is GivenJob => !(job instanceof Promise)) ? each : Promise.all(each);
    if ('transaction' in call && jobs.every((job) => job?.debounceKey === undefined))
      return add(this.#withoutWaiting('in(tx).addMany()', stored));
    return this.#inOrder(call, stored, add);
  }

  beforeHandler<T>(handler: Handler<T>): Handler<T> {
    return async (job) => {
      const subject = this.#describe(`job "${job.id}"`);
      try {
        // The schema may change what it is given, and `onError` is to see the stored value.
        const result = await this.#forms.schema['~standard'].validate(JSON.parse(job.json));
        if (result.issues !== undefined) throw invalidValue(subject, result.issues, false);
        job.setValue(result.value as T);
      } catch (error) {
        throw explainOverflow(error, subject, job.json);
      }
      job.signal.throwIfAborted();
      return handler(job);
    };
  }

  /** Returns the JSON data to store, or a promise of it if the schema is asynchronous. */
  #encode(job: string, given: unknown): unknown {
    const { schema, parse } = this.#forms;
    let isAsynchronous = false;
    const steps = new ValueEncoder(this.#describe(job), this.#forms, []).encodingNew(given);
    const encoded = runSteps(steps, ({ value }) => {
      // `parse` is safer for trials, but always returns a promise.
      const result = isAsynchronous ? parse(value) : parseAtOnce(schema, value);
      isAsynchronous = 'then' in result;
      return result;
    });
    return encoded instanceof Promise ? encoded.then(({ json }) => json) : encoded.json;
  }

  /** A job that is malformed stays as it is, for `NewJobs` to refuse. */
  #encodeAt(given: GivenJob, index: number): GivenJob | Promise<GivenJob> {
    if (!isRecord(given) || given.value === undefined) return given;
    const job = { ...given };
    const refuse = (error: unknown): never => {
      throw errorOfJob(error, index);
    };
    try {
      const value = this.#encode(`jobs[${index}]`, job.value);
      if (!(value instanceof Promise)) return { ...job, value };
      const pending = value.then((value: unknown) => ({ ...job, value }), refuse);
      pending.catch(() => {}); // only the error of one job is reported
      return pending;
    } catch (error) {
      return refuse(error);
    }
  }

  #withoutWaiting<Stored>(call: string, stored: Stored | Promise<Stored>): Stored {
    if (!(stored instanceof Promise)) return stored;
    stored.catch(() => {});
    const problem = `${call} cannot wait for the asynchronous schema of queue "${this.#name}"`;
    const remedy = 'use await queue.add(), or give the queue a synchronous schema and make the other checks first';
    throw new InvalidArgumentError(`${problem}: ${remedy}`);
  }

  #inOrder<Stored, R>(
    call: AddCall,
    stored: Stored | Promise<Stored>,
    add: (stored: Stored) => R,
  ): R | Promise<Awaited<R>> {
    const [scope, signal] = 'transaction' in call ? [call.transaction] : [call.store, call.signal];
    const earlier = latestAdds.get(scope)?.get(this.#name);
    if (earlier === undefined && !(stored instanceof Promise)) return add(stored);

    const ready = untilAborted(Promise.all([stored, earlier]), signal);
    const result = ready.then(([valid]) => add(valid)) as Promise<Awaited<R>>;
    const byName = latestAdds.get(scope) ?? new Map<string, Promise<void>>();
    const sent: Promise<void> = Promise.allSettled([ready, earlier]).then(() => {
      if (byName.get(this.#name) === sent) byName.delete(this.#name);
    });
    latestAdds.set(scope, byName.set(this.#name, sent));
    return 'transaction' in call ? call.transaction.waitFor(result) : result;
  }

  #describe(job: string): string {
    return `${job} of queue "${this.#name}"`;
  }
}
