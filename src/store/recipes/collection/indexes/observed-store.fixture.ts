import { after, beforeEach } from 'node:test';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { outliving } from '../../embedded.fixture.ts';

/** Starts a member whose keys are deleted before each test. `connect` returns a new client, which has its own caches. */
export async function startMember() {
  const backend = await EmbeddedBackend.start(null, 'a');
  const root = new BackedStore(backend);
  after(() => root.close());
  beforeEach(() => root.delete({ all: true }));
  const connect = (onRequest = (_request) => {}) =>
    new BackedStore({
      ...outliving(backend),
      async call(request, signal) {
        await onRequest(request);
        return backend.call(request, signal);
      },
    });
  return { root, connect };
}
