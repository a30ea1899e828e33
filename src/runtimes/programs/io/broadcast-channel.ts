/**
 * Simulates `BroadcastChannel` within one program. A real channel would connect all simulated machines, because they
 * share a process. So a program gets a real channel that is already closed, and these replacement methods deliver its
 * messages.
 */
import { AsyncResource } from 'node:async_hooks';
import { BroadcastChannel } from 'node:worker_threads';
import { outsidePrograms, type Program, perProgram } from '../program.ts';
import type { Replacements } from '../replacements.ts';

interface OpenChannel {
  /** Dispatches a message in the context in which the channel was created. */
  readonly dispatch: (data: unknown) => void;
  /** Lets the program exit while the channel is open. */
  unref: () => void;
}

const openChannels = perProgram(() => new Map<BroadcastChannel, OpenChannel>());

/**
 * Creates a simulated channel for a program.
 *
 * @param construct  calls the real constructor
 */
export function openBroadcastChannel(program: Program, construct: () => object): BroadcastChannel {
  const channel = outsidePrograms(construct) as BroadcastChannel;
  outsidePrograms(() => BroadcastChannel.prototype.close.call(channel));
  const dispatch = AsyncResource.bind((data: unknown) => channel.dispatchEvent(new MessageEvent('message', { data })));
  openChannels(program).set(channel, { dispatch, unref: program.keepAlive() });
  return channel;
}

export function replaceBroadcastChannel(replacements: Replacements): void {
  const { prototype } = BroadcastChannel;
  replacements.method(prototype, 'postMessage', ({ program, self, args, real }) => {
    const channels = openChannels(program);
    if (!channels.has(self) || args.length === 0) return real();
    const message = structuredClone(args[0]);
    for (const receiver of channels.keys()) {
      if (receiver !== self && receiver.name === self.name)
        setImmediate(() => channels.get(receiver)?.dispatch(structuredClone(message)));
    }
    return undefined;
  });
  for (const name of ['close', 'ref', 'unref']) {
    replacements.method(prototype, name, ({ program, self, real }) => {
      const open = openChannels(program).get(self);
      open?.unref();
      if (name === 'close') openChannels(program).delete(self);
      if (name === 'ref' && open !== undefined) open.unref = program.keepAlive();
      return real();
    });
  }
}
