import { describe } from '../../kernel/text/describe-value.ts';
import { InvalidArgumentError, type SchemaIssue } from '../client/kv/errors.ts';

/**
 * Version 1 of Standard Schema (https://standardschema.dev), the interface shared by Zod, Valibot, ArkType and others.
 * Validation turns an `Input` into an `Output`, which can differ because of defaults and transforms.
 */
export interface StandardSchema<Input, Output> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    /** Used only for type inference. */
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The validated value, or the reasons why the input is invalid. */
export type SchemaResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

export function requireSchema(schema: StandardSchema<unknown, unknown>): void {
  if (typeof schema?.['~standard']?.validate === 'function') return;
  throw new InvalidArgumentError(
    `schema must be a Standard Schema, such as one from Zod, Valibot or ArkType: got ${describe(schema)}`,
  );
}
