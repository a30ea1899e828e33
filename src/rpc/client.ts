import { randomBytes } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { address } from '../kernel/address.ts';
import * as protocol from '../protocols/request-reply/protocol.ts';
import { type DataPath, dataPath } from '../runtimes/host/directory/data-path.ts';
import { type Endpoint, formatEndpoint, resolveEndpoint } from '../runtimes/host/net/endpoint.ts';
import { type CallOptions, type ClientInterceptor, chain, type OutgoingCall } from './call.ts';
import { type CallError, CancelledError, DeadlineError, ReceivedRejection, UnreachableError } from './errors.ts';
import { NAME_BYTES_MAX } from './message-codec.ts';
import { type NetworkCounters, openNode, type RpcNode } from './node.ts';
import { OptionError, resolveAgreement } from './options.ts';
import { EXECUTION_COUNTS, outcomeToError, type SentCall } from './outcomes.ts';
import { ClientSession } from './sessions.ts';
import { type Transport, udp } from './transport.ts';

export interface RpcClientOptions {
  /** The server's address. A host name resolves to its first address, preferring IPv4. */
  readonly server: Endpoint;
  /** Retry and timing parameters, which must match those of the server. Default: `DEFAULT_AGREEMENT`. */
  readonly agreement?: Partial<protocol.Agreement>;
  /**
   * Key of at least 16 bytes, shared with the server, that authenticates datagrams. Default: only a checksum is used.
   */
  readonly key?: Uint8Array;
  /** Middleware around every call, outermost first. Default: none. */
  readonly interceptors?: readonly ClientInterceptor[];
  /**
   * A readable name for the client, and a directory that stores its incarnation number, which grows with every restart.
   * When the client restarts with the same directory, the server aborts the calls made before the restart. Default: a
   * new random identity.
   */
  readonly identity?: { readonly name: string; readonly directory: string };
}

/** The client interface through which a typed stub from `createClient` sends its encoded calls. */
export interface Caller {
  /**
   * Sends an encoded request, and resolves with the encoded reply.
   * @throws CallError  if the call fails
   * @throws RangeError  if `semantics` or `timeoutMs` is invalid
   */
  call(method: string, body: Uint8Array, options?: CallOptions): Promise<Uint8Array>;
}

/** The longest delay that Node's timers support. A longer timeout means no timeout. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
/** Random bytes in a client's name, enough to make collisions negligible. */
const NAME_BYTES = 12;
/** Maximum size of a request, excluding its body and metadata. */
export const HEAD_BYTES_MAX = 1_024;

/** An RPC client for one server. It supports any number of concurrent calls. */
export class RpcClient implements Caller {
  readonly #node: RpcNode;
  readonly #calls: Calls;
  readonly #messageBytesMax: number;
  readonly #invoke: (call: OutgoingCall) => Promise<Uint8Array>;

  /**
   * @throws UnreachableError  if the server's host name does not resolve
   * @throws OptionError, ListenError, DirectoryError, DirectoryHeldError
   */
  static async open(options: RpcClientOptions): Promise<RpcClient> {
    const agreement = resolveAgreement(options.agreement);
    const directory = identityDirectory(options);
    const { host, port } = await resolveServer(options.server);
    const server = address(`udp:${formatEndpoint({ host, port })}`);
    const parts = await openClientParts(options, {
      directory,
      server: formatEndpoint(options.server),
      transports: [udp(anyPortFor(host))],
      process: (identity) => new protocol.RequestClient({ ...identity, server, agreement }),
    });
    return new RpcClient(parts);
  }

  /** @internal */
  protected constructor({ node, calls, interceptors, messageBytesMax }: ClientParts) {
    this.#node = node;
    this.#calls = calls;
    this.#messageBytesMax = messageBytesMax;
    const session = new ClientSession((call, number) => this.#send(call, number));
    this.#invoke = chain(interceptors, (call) =>
      call.options.semantics === 'exactlyOnce' ? session.call(call) : this.#send(call, 0),
    );
  }

  get counters(): NetworkCounters {
    return this.#node.counters;
  }

  call(method: string, body: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    return this.#invoke({ method, body, options });
  }

  async #send({ method, body, options }: OutgoingCall, session: number): Promise<Uint8Array> {
    const { semantics = 'atMostOnce', signal, metadata = {}, timeoutMs = Number.POSITIVE_INFINITY } = options;
    check({ method, body, options: { ...options, semantics, metadata, timeoutMs } }, this.#messageBytesMax);
    const { call, reply } = this.#calls.begin({ method, semantics });
    const limits = { session, timeoutMs: timeoutMs > TIMEOUT_MS_MAX ? null : timeoutMs };
    const message: protocol.Call = { type: 'call', call, method, body, semantics, metadata, ...limits };
    this.#node.deliver(message);
    if (signal === undefined) return reply;
    const cancel = (): void => {
      this.#node.deliver({ type: 'cancelCall', call } as protocol.CancelCall);
      this.#calls.reject(call, new CancelledError(`${method} was cancelled`, true, { cause: signal.reason }));
    };
    signal.addEventListener('abort', cancel, { once: true });
    return reply.finally(() => signal.removeEventListener('abort', cancel));
  }

  /** Cancels the pending calls and closes the socket. */
  async close(): Promise<void> {
    for (const call of this.#calls.end('the client was closed')) {
      this.#node.deliver({ type: 'cancelCall', call } as protocol.CancelCall);
    }
    await setImmediate(); // lets the cancellations go out, so that the server can stop those calls early
    await this.#node.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** @throws UnreachableError  if the host name does not resolve */
export function resolveServer(server: Endpoint): Promise<Endpoint> {
  return resolveEndpoint(server).catch((cause: Error) => {
    throw new UnreachableError(`cannot resolve the server's address: ${cause.message}`, false, { cause });
  });
}

/** Returns the local address for a client's socket: any port, in the address family of `host`. */
export function anyPortFor(host: string): Endpoint {
  return { host: isIPv6(host) ? '::' : '0.0.0.0', port: 0 };
}

/** How a client reaches its server. */
interface Route {
  /** The server's address for error messages. */
  readonly server: string;
  /** The result of `identityDirectory`. */
  readonly directory: DataPath | null;
  readonly transports: readonly Transport[];
  readonly process: (identity: { readonly client: string; readonly life: number }) => protocol.RequestClient;
}

export interface ClientParts {
  readonly node: RpcNode;
  readonly calls: Calls;
  readonly interceptors: readonly ClientInterceptor[];
  readonly messageBytesMax: number;
}

/** Call it before the first `await`. */
export function identityDirectory({ identity }: Pick<RpcClientOptions, 'identity'>): DataPath | null {
  const directory = identity?.directory ?? null;
  return directory === null ? null : dataPath(directory);
}

export async function openClientParts(
  options: Pick<RpcClientOptions, 'key' | 'interceptors' | 'identity'>,
  { directory, server, transports, process }: Route,
): Promise<ClientParts> {
  const { key, interceptors = [], identity: { name } = { name: 'client' } } = options;
  const client = `${name}-${randomBytes(NAME_BYTES).toString('base64url')}`;
  if (Buffer.byteLength(client) > NAME_BYTES_MAX) {
    throw new OptionError(
      'outOfRange',
      `identity.name is too long: with its random suffix it has ${Buffer.byteLength(client)} bytes, but the limit is ${NAME_BYTES_MAX}`,
    );
  }
  const calls = new Calls(server);
  const node = await openNode({
    name,
    process: (life) => process({ client, life }),
    transports,
    key,
    directory,
    onOutput: (outcome) => calls.settle(outcome as protocol.Outcome),
    onFatal: (cause) => void calls.end(`the client has failed: ${cause.message}`, cause),
  });
  const messageBytesMax = Math.min(...transports.map(({ limits }) => limits.messageBytesMax));
  return { node, calls, interceptors, messageBytesMax };
}

/** Throws for invalid options, and for a call that is too large, already cancelled or past its deadline. */
function check({ method, body, options }: OutgoingCall, messageBytesMax: number): void {
  const { semantics, timeoutMs, signal, metadata = {} } = options;
  if (!Object.hasOwn(EXECUTION_COUNTS, String(semantics))) {
    throw new RangeError(`semantics must be one of ${Object.keys(EXECUTION_COUNTS).join(', ')}: got ${semantics}`);
  }
  if (Number.isNaN(Number(timeoutMs)))
    throw new RangeError(`timeoutMs must be a number of milliseconds: got ${timeoutMs}`);
  if (Number(timeoutMs) <= 0) throw new DeadlineError(`${method} was not sent: its deadline had already passed`, false);
  if (signal?.aborted)
    throw new CancelledError(`${method} was not sent: its signal was already aborted`, false, { cause: signal.reason });
  const metadataTexts = Object.entries(metadata).flat();
  const bytes = metadataTexts.reduce((sum, text) => sum + Buffer.byteLength(text), HEAD_BYTES_MAX + body.length);
  if (bytes <= messageBytesMax) return;
  throw new ReceivedRejection(
    `not sent: the request has ${bytes} bytes, but the limit is ${messageBytesMax}; send less data`,
  );
}

interface PendingCall {
  readonly sent: SentCall;
  readonly resolve: (body: Uint8Array) => void;
  readonly reject: (error: CallError) => void;
}

/** The pending calls of a client, by call number. */
class Calls {
  readonly #server: string;
  readonly #pending = new Map<number, PendingCall>();
  #last = 0;
  /** The error for new calls once the client is closed or has failed. Null until then. */
  #ended: CancelledError | null = null;

  constructor(server: string) {
    this.#server = server;
  }

  begin(call: Omit<SentCall, 'server'>): { readonly call: number; readonly reply: Promise<Uint8Array> } {
    if (this.#ended !== null) throw this.#ended;
    this.#last += 1;
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    this.#pending.set(this.#last, { sent: { ...call, server: this.#server }, resolve, reject });
    return { call: this.#last, reply: promise };
  }

  settle(outcome: protocol.Outcome): void {
    const pending = this.#pending.get(outcome.call);
    if (pending === undefined) return;
    this.#pending.delete(outcome.call);
    if (outcome.type === 'answered' && outcome.result.type === 'done') pending.resolve(outcome.result.body);
    else pending.reject(outcomeToError(pending.sent, outcome));
  }

  reject(call: number, error: CallError): void {
    this.#pending.get(call)?.reject(error);
    this.#pending.delete(call);
  }

  /** Rejects all pending and future calls. Returns the numbers of the pending ones. */
  end(why: string, cause?: Error): number[] {
    this.#ended ??= new CancelledError(`the call was not sent: ${why}; open a new client`, false, { cause });
    const calls = [...this.#pending.keys()];
    for (const call of calls) this.reject(call, new CancelledError(why, true, { cause }));
    return calls;
  }
}
