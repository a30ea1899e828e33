/** Loads grpc-js lazily, and makes it share DNS lookups with the native connections. */
import type { ChannelOptions, experimental } from '@grpc/grpc-js';
import { errorMessage } from '../../../kernel/realms.ts';
import { importCommonJs } from '../../../runtimes/host/installation.ts';
import { localClock } from '../kv/clock.ts';

/** Loaded on the first connection, because members and most native clients never need it. */
export let grpc: typeof import('@grpc/grpc-js');

/**
 * The URI scheme of our own resolver, whose channels need `LOOKUP_OPTION`. It is registered for the whole process, and
 * grpc-js would mistake a host of the same name in `host:port` for the scheme. So it contains `+`, which no host name
 * does.
 */
export const SCHEME = 'coterie+lookup';
/** The channel option that holds a `Lookup`. */
export const LOOKUP_OPTION = 'coterie.lookup';
/** Minimum interval between DNS lookups, the same as in grpc-js's own resolver. */
const RESOLUTION_INTERVAL_MS = 30_000;

export type Lookup = () => Promise<readonly experimental.SubchannelAddress[]>;

export async function loadGrpc(): Promise<void> {
  grpc = await importCommonJs(() => import('@grpc/grpc-js'));
  grpc.experimental.registerResolver(SCHEME, Resolver);
}

/**
 * A grpc-js resolver that delegates the DNS lookup to the channel, which can share the lookup and knows when it
 * finishes. grpc-js's own resolvers also report an IP address or a path after the channel was closed, which makes the
 * channel dial forever.
 */
class Resolver implements experimental.Resolver {
  readonly #listener: experimental.ResolverListener;
  readonly #lookUp: Lookup;
  /** The last DNS lookup, or null if it has failed or was abandoned. */
  #last: { readonly startMs: number; isRunning: boolean } | null = null;

  constructor(_target: experimental.GrpcUri, listener: experimental.ResolverListener, options: ChannelOptions) {
    this.#listener = listener;
    this.#lookUp = options[LOOKUP_OPTION];
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    const [last, startMs] = [this.#last, localClock.now()];
    if (last !== null && (last.isRunning || startMs - last.startMs < RESOLUTION_INTERVAL_MS)) return;
    const lookup = { startMs, isRunning: true };
    this.#last = lookup;
    void this.#resolve().then((result) => {
      if (this.#last !== lookup) return;
      lookup.isRunning = false;
      if (!result.ok) this.#last = null;
      this.#listener(result, {}, null, '');
    });
  }

  destroy(): void {
    this.#last = null;
  }

  async #resolve(): Promise<experimental.StatusOr<experimental.Endpoint[]>> {
    try {
      const found = await this.#lookUp();
      return grpc.experimental.statusOrFromValue(found.map((address) => ({ addresses: [address] })));
    } catch (error) {
      return grpc.experimental.statusOrFromError({ code: grpc.status.UNAVAILABLE, details: errorMessage(error) });
    }
  }
}
