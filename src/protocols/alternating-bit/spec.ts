import type { Spec, World } from '../../kernel/spec.ts';
import { Receiver, Sender } from './alternating-bit.ts';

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
