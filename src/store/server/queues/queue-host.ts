/**
 * Runs the dispatchers of queues on a member. They are the code that also runs in a worker's process, so this is the one
 * part of the server that uses the client. Their calls have all permissions: the caller must authorize each worker.
 */
import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { toByteString } from '../../api/byte-string.ts';
import { OWN_PROCESS } from '../../api/calls/pending-calls.ts';
import type { QueueAddress, QueueStream, WorkerHello } from '../../api/calls/queue-messages.ts';
import { DeleteRequest } from '../../api/kv_pb.ts';
import { QueueKeys } from '../../api/queue-keys.ts';
import { REQUEST_BYTES_DEFAULT } from '../../api/request-size.ts';
import type { Backend } from '../../client/backends/backend.ts';
import { PrefixedBackend } from '../../client/backends/prefixed.ts';
import { BackedKeyValueStore } from '../../client/kv/backed-key-value-store.ts';
import { prefixEnd, toKey } from '../../client/kv/bytes.ts';
import type { Clock } from '../../client/kv/clock.ts';
import type { WorkerLink } from '../../recipes/queue/dispatch/attached-worker.ts';
import { attachWorker } from '../../recipes/queue/dispatch/dispatchers.ts';
import type { Member } from '../api.ts';
import { watchResponses } from '../keyspace/watch-parts.ts';

/**
 * Maximum number of namespaces whose store stays cached without a worker. A worker that reconnects then needs no new
 * leases for TTLs.
 */
const UNUSED_STORES_MAX = 100;

interface NamespaceStore {
  readonly store: BackedKeyValueStore;
  workers: number;
}

const hosts = new WeakMap<Member, QueueHost>();

/** Returns the member's only `QueueHost`, so that all its listeners and its own program share the dispatchers. */
export function queueHostOf(member: Member, clock: Clock): QueueHost {
  const host = hosts.get(member) ?? new QueueHost(member, clock);
  hosts.set(member, host);
  return host;
}

export class QueueHost {
  readonly #member: Member;
  readonly #clock: Clock;
  /**
   * The store of each namespace, keyed by the namespace as a byte string. They share nothing, because a lease for TTLs
   * must not span tenants.
   */
  readonly #stores = new Map<string, NamespaceStore>();
  /** The namespaces without a worker, oldest first. */
  readonly #unused = new Set<string>();

  constructor(member: Member, clock: Clock) {
    this.#member = member;
    this.#clock = clock;
  }

  /**
   * Attaches a worker to its queue's dispatcher. Close the returned stream exactly once, even if it has already ended.
   */
  attach(queue: QueueAddress, hello: WorkerHello, link: WorkerLink): QueueStream {
    const namespace = toByteString(queue.namespace);
    const used = this.#stores.get(namespace) ?? { store: this.#createStore(queue.namespace), workers: 0 };
    this.#stores.set(namespace, used);
    this.#unused.delete(namespace);
    used.workers += 1;
    const stream = attachWorker(used.store, queue.prefix, hello, link);
    return {
      send: (message) => stream.send(message),
      close: () => {
        stream.close();
        used.workers -= 1;
        if (used.workers === 0) this.#onUnused(namespace);
      },
    };
  }

  #onUnused(namespace: string): void {
    this.#unused.add(namespace);
    for (const oldest of this.#unused) {
      if (this.#unused.size <= UNUSED_STORES_MAX) return;
      void this.#stores.get(oldest)?.store.close();
      this.#stores.delete(oldest);
      this.#unused.delete(oldest);
    }
  }

  #createStore(namespace: Uint8Array): BackedKeyValueStore {
    const member = this.#member;
    // Under overload, each namespace's dispatchers count as one client for fair scheduling.
    const client = member.isShared ? OWN_PROCESS : `queues of ${toByteString(namespace)}`;
    const backend: Backend = {
      clock: this.#clock,
      isEmbedded: true,
      requestBytesMax: member.requestLimits?.requestBytesMax ?? REQUEST_BYTES_DEFAULT,
      get quotaBytes() {
        return member.status().quotaBytes || undefined;
      },
      call: (request, signal) => member.call(request, { client, signal }),
      watch: (request, signal, onOpen) => watchResponses(member.watches, request, signal, onOpen),
      status: async () => member.status(),
      close: async () => {},
    };
    return new BackedKeyValueStore(namespace.length === 0 ? backend : new PrefixedBackend(backend, namespace));
  }
}

/** Returns a request that needs the same permissions as a worker: to read and write all keys of its queue. */
export function requiredAccess({ namespace, prefix }: QueueAddress): DeleteRequest {
  const key = concatBytes([namespace, toKey(prefix)]);
  return DeleteRequest.of({ key, end: prefixEnd(key), previous: true });
}

/**
 * Returns the queue's pause key. Every job claim compares it, so the dispatcher runs best on the leader of this key.
 */
export function pauseKey({ namespace, prefix }: QueueAddress): Uint8Array {
  return concatBytes([namespace, toKey(new QueueKeys(prefix).paused)]);
}
