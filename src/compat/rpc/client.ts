import { isIPv6 } from 'node:net';
import type { DescService } from '@bufbuild/protobuf';
import { address } from '../../kernel/address.ts';
import { RequestClient } from '../../protocols/request-reply/client.ts';
import {
  anyPortFor,
  type ClientParts,
  RpcClient as CurrentClient,
  type RpcClientOptions as CurrentOptions,
  identityDirectory,
  openClientParts,
  resolveServer,
} from '../../rpc/client.ts';
import { lookup } from '../../rpc/naming.ts';
import { OptionError } from '../../rpc/options.ts';
import type { Transport } from '../../rpc/transport.ts';
import { type Endpoint, formatEndpoint } from '../../runtimes/host/net/endpoint.ts';
import type * as requestReply from '../protocols/request-reply-namespace.ts';
import { withoutCrashRule } from './agreement.ts';
import { FailoverClient } from './failover-client.ts';
import { type FragmentLimits, type TransportKind, tcpTransport, udpTransport } from './transports.ts';

export interface RpcClientOptions extends Omit<CurrentOptions, 'server' | 'agreement'> {
  /**
   * The server's endpoint. A host name resolves to its first address, preferring IPv4. Passing a list of equivalent
   * servers, tried in order, is deprecated: use the store's client, `connect()`.
   */
  readonly server: Endpoint | readonly Endpoint[];
  /** Retry and timing bounds, which must match the server's. Default: `DEFAULT_AGREEMENT`. */
  readonly agreement?: Partial<requestReply.Agreement>;
  /** @deprecated Use UDP, the default. For larger values use the store's client, `connect()`. */
  readonly transport?: TransportKind;
  /** @deprecated Omit this option to use the default limits on datagram and message sizes. */
  readonly limits?: Partial<FragmentLimits>;
  /**
   * @deprecated Omit this option. The client acknowledges replies with its next call, or they expire from the server's
   *   cache.
   */
  readonly acknowledgeAfterMs?: number | null;
}

const ACKNOWLEDGE_AFTER_MS_MAX = 60_000;

/** An RPC client for one server. Supports any number of concurrent calls. */
export class RpcClient extends CurrentClient {
  /** @throws UnreachableError  if no server has an address; OptionError, ListenError, DirectoryError, DirectoryHeldError */
  static override async open(options: RpcClientOptions): Promise<RpcClient> {
    return new RpcClient(await RpcClient.openParts(options));
  }

  /** @internal */
  protected static async openParts(options: RpcClientOptions): Promise<ClientParts> {
    checkOptions(options);
    const agreement = withoutCrashRule(options.agreement);
    const directory = identityDirectory(options);
    const given = [options.server].flat();
    const transports = new Map<string, Transport>();
    const [server, ...others] = (await resolveAll(given)).map((endpoint) => {
      const transport = transportTo(endpoint, options);
      transports.set(transport.name, transport);
      return address(`${transport.name}:${formatEndpoint(endpoint)}`);
    });
    if (server === undefined)
      throw new OptionError('outOfRange', 'the server option must contain at least one endpoint: got an empty list');
    return await openClientParts(options, {
      directory,
      server: given.map(formatEndpoint).join(', '),
      transports: [...transports.values()],
      process: (identity) => {
        const settings = { ...identity, server, agreement };
        return others.length === 0 ? new RequestClient(settings) : new FailoverClient(settings, others);
      },
    });
  }
}

function checkOptions({ transport = 'udp', acknowledgeAfterMs: afterMs = null }: RpcClientOptions): void {
  if (transport !== 'udp' && transport !== 'tcp') {
    throw new OptionError('outOfRange', `transport must be udp or tcp: got ${transport}`);
  }
  if (afterMs === null || (afterMs >= 0 && afterMs <= ACKNOWLEDGE_AFTER_MS_MAX)) return;
  const expected = `from 0 to ${ACKNOWLEDGE_AFTER_MS_MAX}, or null`;
  throw new OptionError('outOfRange', `acknowledgeAfterMs must be ${expected}: got ${afterMs}`);
}

/** Resolves host names, skipping those that fail. Throws only if all fail. */
async function resolveAll(servers: readonly Endpoint[]): Promise<Endpoint[]> {
  const results = await Promise.allSettled(servers.map(resolveServer));
  const found = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const [first] = results;
  if (found.length === 0 && first?.status === 'rejected') throw first.reason;
  return found;
}

/** Returns the transport that reaches a server. Over UDP, IPv4 and IPv6 servers need separate sockets. */
function transportTo({ host }: Endpoint, { transport, limits }: RpcClientOptions): Transport {
  if (transport === 'tcp') return tcpTransport(null, limits);
  return { ...udpTransport(anyPortFor(host), limits), name: isIPv6(host) ? 'udp6' : 'udp' };
}

/**
 * Looks up a service's addresses in the naming service. The lookup opens its own client without the `identity` option,
 * because two clients must not share an identity.
 */
export async function lookUpServers(
  service: DescService,
  {
    naming,
    identity: _,
    ...options
  }: Omit<RpcClientOptions, 'server'> & { readonly naming: RpcClientOptions['server'] },
): Promise<readonly Endpoint[]> {
  await using names = await RpcClient.open({ ...options, server: naming });
  return await lookup(names, service);
}
