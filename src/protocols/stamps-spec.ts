import type { Address } from '../kernel/address.ts';
import { equal } from '../kernel/data/equal.ts';
import { print } from '../kernel/data/print.ts';
import type { World } from '../kernel/spec.ts';
import type { Checked } from './entry.ts';
import type { Observed } from './observed.ts';

/** The latest message that was sent, or null. */
type Sent = { readonly at: Address; readonly time: unknown } | null;

type SentWorld = World & { readonly history: Sent };

/** A message of an `observed` logical clock carries the timestamp of its send event, and not an earlier one. */
export const stampedWhenSent: Checked = {
  history: {
    start: null,
    next: (sent: Sent, { at, output }: Observed<{ readonly time: unknown }>): Sent =>
      output?.type === 'send' ? { at, time: output.message.time } : sent,
  },
  steps: {
    messageHasTimeOfSend: (before: SentWorld, after: SentWorld) => {
      const sent = after.history;
      if (sent === null || equal(sent, before.history)) return null;
      const time: unknown = Reflect.get(after.process(sent.at) ?? {}, 'time');
      return equal(time, sent.time) ? null : `${sent.at} sends ${print(sent.time)} at ${print(time)}`;
    },
  },
};
