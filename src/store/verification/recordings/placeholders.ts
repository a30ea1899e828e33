/**
 * Chooses the bytes that stand for each value in a shared trace. They have the value's length, and are dashes unless the
 * run looks at the key's values:
 *   - If it compares or sorts them, equal values stay equal and the others keep their order.
 *   - If it calculates with them, an integer becomes 0. A bound with which it is compared keeps its sign.
 */
import type { TraceStep } from '../../../kernel/traces/trace.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { includes, type KeyRange, type Span, spanOf } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { decimalIn } from '../../machine/txn/decimal.ts';
import { dashes, type Fields, type Keyed, Redactor, type Replacements } from './redactor.ts';

export class Placeholders implements Replacements {
  readonly #compared = new KeySet();
  readonly #counters = new KeySet();
  /** Placeholders for the values of the compared keys. */
  readonly #ordered = new Map<string, Uint8Array>();

  constructor(steps: readonly TraceStep[]) {
    const seen: [key: Uint8Array, value: Uint8Array][] = [];
    const collector = new Redactor({
      visit: (fields) => this.#noteUse(fields),
      replace: ({ key }, value) => {
        seen.push([key, value]);
        return value;
      },
    });
    for (const step of steps) collector.redact(step);
    const values = seen.filter(([key]) => this.#compared.has(key)).map(([, value]) => toByteString(value));
    let previous: Uint8Array = NO_BYTES;
    for (const value of Array.from(new Set(values)).sort()) {
      previous = placeholderAfter(previous, value.length);
      this.#ordered.set(value, previous);
    }
  }

  replace({ key, target }: Keyed, value: Uint8Array): Uint8Array {
    const number = this.#counters.has(key) ? decimalIn(value) : null;
    if (number !== null) return target === 'number' ? signOf(number, value.length) : signOf(0n, value.length);
    return (this.#compared.has(key) && this.#ordered.get(toByteString(value))) || dashes(value.length);
  }

  #noteUse({ type, key, end, target, sortBy, adds }: Fields): void {
    if (!(key instanceof Uint8Array)) return;
    const range = { key, end: end instanceof Uint8Array ? end : NO_BYTES };
    if (target === 'value' || sortBy === 'value') this.#compared.add(range);
    if (target === 'number' || type === 'increment' || adds === true) this.#counters.add(range);
  }
}

/** Returns -1, 0 or 1 as decimal text, padded with zeros. */
function signOf(number: bigint, length: number): Uint8Array {
  const digit = number === 0n ? '0' : '1';
  return fromByteString(number < 0n ? `-${digit.padStart(length - 1, '0')}` : digit.padStart(length, '0'));
}

/** Returns the bytes of this length that sort just above `previous`. Wraps around if there are no such bytes. */
function placeholderAfter(previous: Uint8Array, length: number): Uint8Array {
  const next = dashes(length);
  next.set(previous.subarray(0, length));
  if (length > previous.length) return next;
  for (let at = length - 1; at >= 0; at -= 1) {
    next[at] = (next[at] as number) + 1;
    if (next[at] !== 0) break;
  }
  return next;
}

class KeySet {
  readonly #keys = new Set<string>();
  readonly #spans = new Map<string, Span>();

  add(range: KeyRange): void {
    const span = spanOf(range);
    if (span.single) this.#keys.add(span.from);
    else this.#spans.set(`${span.from.length} ${span.from}${span.to}`, span);
  }

  has(bytes: Uint8Array): boolean {
    const key = toByteString(bytes);
    return this.#keys.has(key) || this.#spans.values().some((span) => includes(span, key));
  }
}
