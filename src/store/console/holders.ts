/** Finds the processes behind the waiters of locks, semaphores and elections. See `recipes/lock/holder.ts`. */
import { type Content, html } from '../../kernel/html/template.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import type { Namespace } from '../facade/store.ts';
import { candidateKey, type Holder, parseHolder } from '../recipes/lock/holder.ts';
import { orRefusal } from './context.ts';
import { inline } from './text.ts';
import { yieldIfDue } from './time-slice.ts';

/** An election's value can be large, so a page stops reading them after this many bytes. */
const VALUE_BYTES_MAX = 4 << 20;

export interface Waiter {
  readonly holder: Holder | null;
  /** The host and pid, or why they are not known. */
  readonly process: Content;
  /** The value of an election candidate, or null. */
  readonly value: Uint8Array | null;
}

export type WaiterReader = (waiter: Pick<KeyValue, 'key' | 'lease'>) => Promise<Waiter>;

/** Returns a function that reads a waiter's details. Create one per page, because it counts the bytes read. */
export function waiterReader(store: Namespace): WaiterReader {
  let bytes = 0;
  return async ({ key, lease }) => {
    const unknown = (why: string, value: Uint8Array | null = null): Waiter => ({
      holder: null,
      process: html`<span class="quiet">${why}</span>`,
      value,
    });
    if (bytes > VALUE_BYTES_MAX) return unknown('not loaded');
    await yieldIfDue(store);
    const own = await store.get(key);
    if (own === null) return unknown('just released');
    bytes += own.value.length;
    const inValue = parseHolder(own.value);
    if (inValue !== null) return { holder: inValue, process: describeProcess(inValue), value: null };
    const record = await orRefusal('permissionDenied', store.get(candidateKey(lease)));
    if (record === 'permissionDenied') return unknown('hidden by your roles', own.value);
    bytes += record?.value.length ?? 0;
    const holder = record && parseHolder(record.value);
    return holder === null
      ? unknown('not recorded', own.value)
      : { holder, process: describeProcess(holder), value: own.value };
  };
}

function describeProcess({ host, pid }: Holder): Content {
  return inline(`pid ${pid} on ${host}`);
}
