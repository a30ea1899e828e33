import type { Spec, World } from '../../kernel/spec.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Receiver, Sender } from './alternating-bit.ts';

export const about: About = {
  what: 'exactly-once, in-order delivery over a lossy FIFO link, with a one-bit sequence number',
  paper: 'Bartlett, Scantlebury and Wilkinson, "A Note on Reliable Full-Duplex Transmission over Half-Duplex Links"',
  year: 1969,
  cost: '2 messages per text, each with one control bit',
  simplified: [
    'Data flows in one direction. In the paper both terminals send data, and its bit is also the acknowledgement.',
    'A damaged message is discarded, and a timeout triggers the retransmission. In the paper the receiver replies to it at once.',
    'As in the paper, neither end crashes: an end that forgets its bit duplicates or loses messages.',
  ],
};

/** Returns the state of both ends, or null while one is down. */
function endsOf(world: World): { readonly sender: Sender; readonly received: readonly string[] } | null {
  const [sender, receiver] = [world.all(Sender)[0]?.[1], world.all(Receiver)[0]?.[1]];
  return sender === undefined || receiver === undefined ? null : { sender, received: receiver.received };
}

export const spec: Spec = {
  invariants: {
    /** The received messages are a prefix of those sent. */
    asSent: (world) => {
      const ends = endsOf(world);
      if (ends === null) return null;
      const {
        received,
        sender: { texts },
      } = ends;
      const isPrefix = received.length <= texts.length && received.every((text, index) => text === texts[index]);
      return isPrefix ? null : `received: ${received.join(', ')}`;
    },
    acknowledgedIsReceived: (world) => {
      const ends = endsOf(world);
      if (ends === null || ends.sender.sent <= ends.received.length) return null;
      return `${ends.sender.sent} messages are acknowledged, but ${ends.received.length} were received`;
    },
  },
  goals: { bitIsReused: (world) => world.all(Receiver).some(([, { received }]) => received.length > 2) },
  eventually: { allIsSent: (world) => world.all(Sender).some(([, { sent, texts }]) => sent === texts.length) },
};

function line(...texts: readonly string[]): Nodes {
  return { sender: () => new Sender(texts), receiver: () => new Receiver() };
}

export const nodes: Nodes = line('one', 'two', 'three');

export const check: Checked = { network: 'fifo', budgets: { timers: 3, drops: 2, duplicates: 1, corruptions: 1 } };

export const larger: Larger = { nodes: line(...Array.from({ length: 50 }, (_, index) => `text ${index}`)) };

export const faults: readonly string[] = [
  'pauses',
  'drops',
  'duplicates',
  'delays',
  'partitions',
  'disks',
  'clocks',
  'corruptions',
];
