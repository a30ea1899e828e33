import type { Checked, Lesson } from '../entry.ts';
import { faults as tolerated } from './index.ts';

export * from './index.ts';

export const mistake = 'the network reorders, so one bit cannot tell an old duplicate from a new message';

export const lesson: Lesson = {
  title: 'Alternating bit protocol',
  explanation: [
    'A link may lose, damage or duplicate messages. The sender can retransmit, but then the receiver must be able to tell a retransmission from the next message.',
    'The sender tags each message with one bit, and retransmits it until an acknowledgement with that bit arrives. It then flips the bit. The receiver accepts a message only if it has the expected bit, and acknowledges every intact message.',
    'Each message is delivered exactly once and in order, provided that the link never reorders messages.',
  ],
  working:
    'The bit alternates 0, 1, 0, and each message waits for the acknowledgement of the previous one. "three" reuses bit 0, which is safe because no copy of "one" can still be on a FIFO link.',
  bug: 'The code stays the same. The link is no longer FIFO, so a message can overtake an earlier one.',
  diff: `
 export const check: Checked = {
-  network: 'fifo',
+  network: 'multiset',`,
  goal: 'A message is delivered twice.',
  question:
    'With this change, a retransmission of "one" (bit 0) arrives after the receiver has accepted "one" and "two". What does the receiver do?',
  answers: [
    'It accepts "one" again, as the third message',
    'It discards the message as a duplicate',
    'It replaces the first message',
  ],
  because:
    'After "two" the receiver expects bit 0 again, so the old copy looks new. On the FIFO link that the correct protocol assumes, the copy arrives before "two" and is discarded. A link that reorders needs longer sequence numbers.',
  stepsLeft: 1,
  shown: 'received[2] is now "one"',
};

export const check: Checked = {
  quiescent: true,
  network: 'multiset',
  budgets: { timers: 2 },
};

export const faults: readonly string[] = [...tolerated, 'reordering'];
