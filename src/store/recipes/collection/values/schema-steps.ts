/**
 * Work that runs a schema, written once for callers that can wait and callers that cannot. It is a generator that yields
 * each value to validate, and gets the schema's result or error in return.
 */
import type { SchemaResult } from '../../standard-schema.ts';

export interface SchemaRun {
  readonly value: unknown;
  /** False only for the run that decides whether the value of a write is valid. */
  readonly isTrial: boolean;
}

export type SchemaSteps<Result> = Generator<SchemaRun, Result, SchemaResult<unknown>>;

type Validate = (run: SchemaRun) => SchemaResult<unknown> | PromiseLike<SchemaResult<unknown>>;

/** Returns a promise only if `validate` does. */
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
