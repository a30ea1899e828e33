/**
 * Code that runs a schema, written once for both synchronous and asynchronous callers. It is a generator that yields
 * each value to validate, and receives the schema's result or error.
 */
import type { SchemaResult } from '../../standard-schema.ts';

export interface SchemaRun {
  readonly value: unknown;
  /** Whether this run only probes the schema. False only for the run that validates the value of a write. */
  readonly isTrial: boolean;
}

export type SchemaSteps<Result> = Generator<SchemaRun, Result, SchemaResult<unknown>>;

type Validate = (run: SchemaRun) => SchemaResult<unknown> | PromiseLike<SchemaResult<unknown>>;

/** Drives the generator to completion. Returns a promise only if `validate` does. */
export function runSteps<Result>(steps: SchemaSteps<Result>, validate: Validate): Result | Promise<Result> {
  const continueFrom = (first: IteratorResult<SchemaRun, Result>): Result | Promise<Result> => {
    let next = first;
    while (!next.done) {
      let result: ReturnType<Validate>;
      try {
        result = validate(next.value);
      } catch (error) {
        next = steps.throw(error);
        continue;
      }
      if ('then' in result) {
        return Promise.resolve(result).then(
          (settled) => continueFrom(steps.next(settled)),
          (error: unknown) => continueFrom(steps.throw(error)),
        );
      }
      next = steps.next(result);
    }
    return next.value;
  };
  return continueFrom(steps.next());
}
