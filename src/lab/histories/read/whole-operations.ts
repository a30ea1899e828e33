import { print } from '../../../kernel/data/print.ts';
import { type Call, createTimeParser, isTime, type ReadTime } from './call.ts';
import {
  type Form,
  hasFields,
  IGNORED_FIELDS,
  malformed,
  nameOf,
  refuseMisspeltFields,
  refuseUnknownFields,
  requireFields,
} from './form.ts';

const OUTCOMES = ['ok', 'failed', 'unknown'] as const;

/** Parses a history with one record per operation, as `formatHistory` writes it. */
export function parseOperations(forms: readonly Form[]): Call[] {
  const fields = forms.map(({ value }) => (hasFields<Field>(value) ? value : {}));
  const readClock = createTimeParser(
    fields.flatMap(({ invokeAt, completeAt }) => [invokeAt, completeAt].filter(isTime)),
  );
  return forms.map((form) => callOf(form, readClock)).sort((a, b) => a.invokeAt - b.invokeAt || a.line - b.line);
}

const FIELDS = ['client', 'invokeAt', 'completeAt', 'outcome', 'input', 'output'] as const;
type Field = (typeof FIELDS)[number];

function callOf({ line, value }: Form, readClock: (time: ReadTime) => number): Call {
  if (!hasFields<Field>(value) || !FIELDS.some((name) => name in value)) {
    const what = `expected an operation with client, invokeAt, completeAt, input and output`;
    throw malformed(line, `${what}, found ${print(value).slice(0, 80)}`);
  }
  requireFields(value, line, 'operation', ['client', 'invokeAt', 'input'], FIELDS);
  // Without `completeAt`, an unknown field may be a misnamed completion time. Ignoring it would make the operation
  // indeterminate and could hide a violation.
  if (value.completeAt !== undefined) refuseMisspeltFields(value, line, FIELDS);
  else refuseUnknownFields(value, line, [...FIELDS, ...IGNORED_FIELDS], 'an operation');
  const { client, input, output } = value;
  const invokeAt = readClock(timeOf(value.invokeAt, line, 'invokeAt'));
  const completeAt = value.completeAt === undefined || value.completeAt === null ? null : value.completeAt;
  const end = completeAt === null ? null : readClock(timeOf(completeAt, line, 'completeAt'));
  if (end !== null && end < invokeAt) {
    const what = `completeAt is ${end}, before invokeAt, which is ${invokeAt}`;
    throw malformed(line, `${what}: all times must come from one clock`);
  }
  const fields = hasFields<'type' | 'key' | 'value'>(input) ? input : null;
  const outcome = value.outcome === undefined ? (end === null ? 'unknown' : 'ok') : outcomeOf(value.outcome, line);
  if (outcome === 'ok' && end === null) {
    throw malformed(line, 'outcome is ok but completeAt is missing: add the completion time');
  }
  return {
    line,
    client: nameOf(client),
    invokeAt,
    completeAt: outcome === 'unknown' ? null : end,
    outcome,
    f: fields === null ? 'txn' : nameOf(fields.type ?? ''),
    key: fields?.key ?? null,
    value: fields === null ? input : fields.value,
    answer: output,
    input,
  };
}

function timeOf(value: unknown, line: number, name: string): ReadTime {
  if (isTime(value)) return value;
  throw malformed(line, `${name} is ${print(value)}: expected a number`);
}

function outcomeOf(value: unknown, line: number): Call['outcome'] {
  const outcome = OUTCOMES.find((each) => each === value);
  if (outcome !== undefined) return outcome;
  throw malformed(line, `outcome is ${print(value)}: expected ${OUTCOMES.join(', ')}`);
}
