/**
 * A queue's schema. An add stores what a collection's `put` would, and a worker parses the value with the schema again.
 *
 * A synchronous schema adds no asynchronous step to an add. An asynchronous schema takes longer for some values than
 * for others, so to preserve the order each add then waits for the earlier ones to be sent.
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

/** The context of a call that adds jobs: inside a transaction, or standalone. */
type AddCall =
  { readonly transaction: OpenTransaction } | { readonly store: object; readonly signal: AbortSignal | undefined };

type GivenJob = NewJob<unknown> & DebounceOption;
type Jobs = readonly GivenJob[];
type Handler<T> = (job: HeldJob<T>) => unknown;

/** Converts job values between the producer's input, the stored form, and the handler's argument. */
export interface JobValues {
  /** Synchronously returns the form of a value to store, for `adds()`. */
  now(value: unknown): unknown;
  /** Validates one value, and calls `add` with the form to store. */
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
 * Orders adds that wait for validation, by store or transaction and then by queue name, because one queue may have many
 * objects. Each promise resolves when the latest such add, and all before it, have been sent or rejected.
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
    const options = { ...given }; // copied, because the caller may mutate the object during validation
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
        // Validate a copy, because the schema may mutate its input, and `onError` must see the stored value.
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
      // `parse` is safer for trial runs, but always returns a promise, so use it only once the schema has proved
      // asynchronous.
      const result = isAsynchronous ? parse(value) : parseAtOnce(schema, value);
      isAsynchronous = 'then' in result;
      return result;
    });
    return encoded instanceof Promise ? encoded.then(({ json }) => json) : encoded.json;
  }

  /** Encodes the value of one job of `addMany`. A malformed job is returned unchanged, for `NewJobs` to reject. */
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
      pending.catch(() => {}); // avoids an unhandled rejection: only one job's error is reported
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
