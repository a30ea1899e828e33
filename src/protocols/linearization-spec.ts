/** The sequential specification of the key-value service, against which its clients check their history. */
import type { Request, Values } from './key-value.ts';

/** One way to order the operations so far that explains every reply. */
export interface Linearization {
  readonly values: Values;
  /** Results of the outstanding operations that have already taken effect in this order, by client. */
  readonly results: Readonly<Record<string, string>>;
}

/** Returns every way to let `outstanding` operations take effect, up to and including that of the client `last`. */
export function extend(linearization: Linearization, outstanding: readonly Request[], last: string): Linearization[] {
  const { values, results } = linearization;
  if (Object.hasOwn(results, last)) return [linearization];
  return outstanding.flatMap(({ client, operation }) => {
    if (Object.hasOwn(results, client)) return [];
    const { key } = operation;
    const kept = operation.type !== 'put' && Object.hasOwn(values, key) ? values[key] : '';
    const result = `${kept}${operation.type === 'get' ? '' : operation.value}`;
    const after = operation.type === 'get' ? values : { ...values, [key]: result };
    return extend({ values: after, results: { ...results, [client]: result } }, outstanding, last);
  });
}
