import type { Backend } from '../client/backends/backend.ts';
import { EmbeddedBackend } from '../embedded/member/embedded.ts';
import { BackedStore } from '../facade/backed-store.ts';
import type { LockFixture } from './lock/lock.suite.ts';

/** Starts a store in this process for the recipes' suites. Without a directory, its data is in memory. */
export async function embedded(
  directory: string | null = null,
  remove = async (): Promise<void> => {},
): Promise<LockFixture> {
  const backend = await EmbeddedBackend.start(directory, 'a');
  return {
    connect: () => new BackedStore(outliving(backend)),
    tearDown: async () => {
      await backend.close();
      await remove();
    },
  };
}

/** Wraps a backend so that closing a store on top of it leaves the backend open. */
export function outliving(backend: Backend): Backend {
  return {
    clock: backend.clock,
    call: (request, signal) => backend.call(request, signal),
    watch: (request, signal, onOpen) => backend.watch(request, signal, onOpen),
    openQueue: (queue, hello, onMessage) => backend.openQueue?.(queue, hello, onMessage) ?? null,
    status: (signal) => backend.status(signal),
    close: async () => {},
  };
}
