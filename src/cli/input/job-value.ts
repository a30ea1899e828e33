import { isNestedTooDeeply, NESTED_TOO_DEEPLY } from '../../kernel/data/nesting.ts';
import { UsageError } from '../command.ts';

/** Parses JSON that must be stored exactly. `what` names the input in the error. */
export function parseJobValue(typed: string, what: string): unknown {
  if (isNestedTooDeeply(typed)) throw new UsageError(`${what}: ${NESTED_TOO_DEEPLY}`);
  try {
    return JSON.parse(typed, (_key, value, context?: { source?: string }) =>
      refuseRoundedInteger(value, context?.source ?? '', what),
    );
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new UsageError(`${what} must be JSON, such as '{"to":"ada"}' or '"some text"': got '${typed}'`);
  }
}

function refuseRoundedInteger(value: unknown, source: string, what: string): unknown {
  if (!/^-?\d+$/.test(source) || String(value) === source || Number.isSafeInteger(value)) return value;
  throw new UsageError(
    `the number ${source} in ${what} would be stored as ${value}: write it as a string, "${source}"`,
  );
}
