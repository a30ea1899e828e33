import * as protocol from '../../protocols/request-reply/protocol.ts';
import type { NetworkCounters } from '../../rpc/channel.ts';
import type { RpcNode } from '../../rpc/node.ts';
import { OptionError } from '../../rpc/options.ts';
import {
  type RpcServerOptions as CurrentOptions,
  RpcServer as CurrentServer,
  type ServerStatus as CurrentStatus,
  openServerParts,
  type ServerParts,
} from '../../rpc/server.ts';
import type { Transport } from '../../rpc/transport.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import type * as requestReply from '../protocols/request-reply-namespace.ts';
import { withoutCrashRule } from './agreement.ts';
import { type FragmentLimits, type TransportKind, tcpTransport, udpTransport } from './transports.ts';
import { convertBodies } from './wire/bodies.ts';
import { LegacyFormat } from './wire/format.ts';
import { CompatibleServer } from './wire/server.ts';

/** @deprecated Use `NetworkCounters`. */
export type ChannelCounters = NetworkCounters;

export interface RpcServerOptions extends Omit<CurrentOptions, 'listen' | 'agreement'> {
  readonly listen: {
    /** UDP endpoint to listen on. Port 0 picks a free port. */
    readonly udp?: Endpoint;
    /** @deprecated Use UDP. For larger values use the store's client, `connect()`. */
    readonly tcp?: Endpoint;
  };
  /** Retry and timing bounds, which must match the clients'. Default: `DEFAULT_AGREEMENT`. */
  readonly agreement?: Partial<requestReply.Agreement>;
  /** @deprecated Use `cacheBytesMax`, which bounds calls in flight too. */
  readonly executingMax?: number;
  /** @deprecated Use `cacheBytesMax`, which bounds calls in flight too. */
  readonly executingBytesMax?: number;
  /** @deprecated Omit this option to use the default limits on datagram and message sizes. */
  readonly limits?: Partial<FragmentLimits>;
}

export interface ServerStatus extends CurrentStatus {
  readonly cache: {
    readonly bytes: number;
    readonly bytesMax: number;
    readonly clients: number;
    readonly calls: number;
    readonly executing: number;
    /** @deprecated Use `calls`. */
    readonly entries: number;
  };
  /** Counts of requests and executions by outcome. Refusals sent to 0.1 clients are counted by reason. */
  readonly calls: Readonly<
    Partial<
      Record<
        protocol.Counted | 'staleServer' | 'late' | 'underWay' | 'noSuchMethod' | 'otherRule' | 'longerSpan',
        number
      >
    >
  >;
  /** @deprecated Use `cache.executing`. */
  readonly executing: number;
  /** @deprecated Use `network`. */
  readonly transports: readonly (NetworkCounters & { readonly kind: TransportKind })[];
}

const KINDS: readonly TransportKind[] = ['udp', 'tcp'];
const OVERLOADED: protocol.Result = { type: 'overloaded', retryAfterMs: 100 };

/** An RPC server that serves its services with the request-reply protocol over UDP. */
export class RpcServer extends CurrentServer {
  readonly #node: RpcNode;

  /** @throws OptionError, ListenError, DirectoryError, DirectoryHeldError */
  static override async open(options: RpcServerOptions): Promise<RpcServer> {
    const { listen, limits, executingMax, executingBytesMax, interceptors = [] } = options;
    const transports = [
      ...(listen.udp === undefined ? [] : [udpTransport(listen.udp, limits)]),
      ...(listen.tcp === undefined ? [] : [tcpTransport(listen.tcp, limits)]),
    ];
    if (transports.length === 0)
      throw new OptionError('outOfRange', 'the listen option has no address: set listen.udp to { host, port }');
    const bounds = {
      calls: atLeast('executingMax', executingMax, 1),
      // The limit must admit at least one request of the maximum message size.
      bytes: atLeast('executingBytesMax', executingBytesMax, ...transports.map((each) => each.limits.messageBytesMax)),
    };
    const isBounded = executingMax !== undefined || executingBytesMax !== undefined;
    const parts = await openServerParts(
      { ...options, agreement: withoutCrashRule(options.agreement), interceptors: [convertBodies, ...interceptors] },
      transports.map(withLegacyFormat),
      (given) => (isBounded ? new BoundedServer(given, bounds) : new CompatibleServer(given)),
    );
    return new RpcServer(parts);
  }

  /** @internal */
  protected constructor(parts: ServerParts) {
    super(parts);
    this.#node = parts.node;
  }

  override endpoint(_transport: 'udp'): Endpoint;
  /** @deprecated Use UDP. Returns null if the server does not listen on the transport. */
  override endpoint(transport: TransportKind): Endpoint | null;
  override endpoint(transport: TransportKind = 'udp'): Endpoint | null {
    return this.#node.channels.get(transport)?.endpoint ?? null;
  }

  /** @deprecated Use `status.network`. */
  counters(transport: TransportKind): NetworkCounters | null {
    return this.#node.channels.get(transport)?.counters ?? null;
  }

  override get status(): ServerStatus {
    const status = super.status;
    const { cache } = status;
    const transports = KINDS.flatMap((kind) => {
      const counters = this.counters(kind);
      return counters === null ? [] : { kind, ...counters };
    });
    const process = this.#node.inspect();
    if (!(process instanceof CompatibleServer))
      throw new Error('cannot read the status: the RPC server is not running');
    const calls = { ...status.calls, ...process.refusals };
    return { ...status, calls, cache: { ...cache, entries: cache.calls }, executing: cache.executing, transports };
  }
}

function withLegacyFormat(transport: Transport): Transport {
  return { ...transport, alternate: (seal, limits, reassembler) => new LegacyFormat(seal, limits, reassembler) };
}

/** Validates an option against its minimums and returns it. An omitted option is unlimited. */
function atLeast(name: string, value: number = Number.POSITIVE_INFINITY, ...minimums: number[]): number {
  const min = Math.max(...minimums);
  if (typeof value === 'number' && value >= min) return value;
  throw new OptionError('outOfRange', `${name} must be a number of at least ${min}: got ${value}`);
}

interface ExecutionBounds {
  readonly calls: number;
  readonly bytes: number;
}

/** Refuses calls as `overloaded` when the number or total size of executing calls would exceed its limit. */
class BoundedServer extends CompatibleServer {
  readonly bounds: ExecutionBounds;
  /** The size of each executing call, by the key of its id. */
  readonly executing = new Map<string, number>();
  executingBytes = 0;

  constructor(options: protocol.ServerOptions, bounds: ExecutionBounds) {
    super(options);
    this.bounds = bounds;
  }

  protected override count(what: protocol.Counted): void {
    // The override of `execute` below counts 'executed', and only for calls within the limits.
    if (what !== 'executed') super.count(what);
  }

  protected override execute(call: protocol.Execute): void {
    const texts = Object.entries(call.metadata).flat();
    const bytes = texts.reduce((sum, text) => sum + Buffer.byteLength(text), call.body.length);
    if (this.executing.size >= this.bounds.calls || this.executingBytes + bytes > this.bounds.bytes) {
      super.count('overloaded');
      return super.onExecuted({ type: 'executed', id: call.id, result: OVERLOADED });
    }
    super.count('executed');
    this.executing.set(protocol.keyOf(call.id), bytes);
    this.executingBytes += bytes;
    super.execute(call);
  }

  protected override onExecuted(executed: protocol.Executed): void {
    const key = protocol.keyOf(executed.id);
    this.executingBytes -= this.executing.get(key) ?? 0;
    this.executing.delete(key);
    super.onExecuted(executed);
  }
}
