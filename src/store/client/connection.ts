/** Turns endpoints and connection options into a backend that reaches a cluster. */
import { randomBytes } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import { describe } from '../../kernel/text/describe-value.ts';
import { Channel, OtherProtocolError } from '../../runtimes/host/net/channel.ts';
import {
  formatEndpoint,
  type Endpoint as HostPort,
  parseEndpoint,
  schemesOf,
  splitList,
  splitScheme,
} from '../../runtimes/host/net/endpoint.ts';
import { lookUp, toLookupOption } from '../../runtimes/host/net/lookup.ts';
import type { TlsOptions } from '../../runtimes/host/tls/certificates.ts';
import { Credentials } from '../../runtimes/host/tls/credentials.ts';
import { dial, onTlsFailure } from '../../runtimes/host/tls/tls.ts';
import type { ToClient, ToMember } from '../api/calls/native-messages.ts';
import { GrpcEndpoint } from './backends/grpc-endpoint.ts';
import type { ChannelListener, NativeChannel, NativeTransport } from './backends/links.ts';
import { CALL_TIMEOUT_MS, NativeBackend } from './backends/native.ts';
import { RemoteBackend } from './backends/remote.ts';
import { localClock } from './kv/clock.ts';
import { InvalidArgumentError } from './kv/errors.ts';
import { positive } from './kv/operations.ts';

export interface ConnectOptions extends TlsOptions {
  /**
   * Connects with TLS. TLS is also enabled by `ca`, `cert`, `key`, `crl` or an `https://` endpoint, and is disabled if
   * every endpoint starts with `http://`. Default: false.
   */
  readonly tls?: boolean;
  /**
   * Timeout for each call in milliseconds, including retries and failover. Default: 7000. A write that times out
   * rejects with `unknownOutcome`, or with `unavailable` if it was certainly not executed.
   */
  readonly timeoutMs?: number;
  /**
   * Also connects to the other members that the given endpoints report. Pass false to use only the given endpoints.
   * Default: true.
   */
  readonly discover?: boolean;
  /**
   * User name, given together with `password`. It is used once authentication is enabled, and tokens are fetched and
   * renewed automatically. Default: none.
   */
  readonly user?: string | undefined;
  /** Password for `user`. */
  readonly password?: string | undefined;
}

/**
 * Maximum size of a frame received from a member. It is very large because a reply that lists all keys of a lease is
 * not paginated.
 */
const FRAME_BYTES_MAX = 2 ** 30;

/** Creates a backend that uses the native protocol, and falls back to gRPC if the endpoints do not support it. */
export function connectNatively(endpoints: string | readonly string[], options: ConnectOptions): NativeBackend {
  const { timeoutMs = CALL_TIMEOUT_MS, discover = true } = options;
  const addresses = toEndpoints(endpoints).map(formatEndpoint);
  const credentials = credentialsFor(endpoints, options);
  return new NativeBackend(
    { addresses, discover, transport: socketTransport(credentials) },
    connectBackend(addresses, options, credentials),
    timeoutMs,
  );
}

/** Carries the native protocol over TCP, or over TLS if there are credentials. */
export function socketTransport(credentials: Credentials | null): NativeTransport {
  return {
    randomBytes,
    afterInBackground: localClock.after,
    dial(at, listener) {
      const endpoint = parseEndpoint(at);
      if (endpoint === null) return null;
      const found = isIP(endpoint.host) === 0 ? lookUp(endpoint.host) : null;
      const resolved = found && Promise.allSettled([found]);
      const socket = dial(endpoint, credentials, found ? { lookup: toLookupOption(() => found) } : {}).unref();
      // For each further address of a name, Node creates a new handle, which keeps the process alive again.
      socket.once('connect', () => socket.unref());
      onTlsFailure(socket, listener.onTlsFailure);
      return Object.assign(nativeChannel(socket, listener), resolved && { resolved });
    },
  };
}

export function nativeChannel(socket: Socket, listener: ChannelListener): NativeChannel {
  return new Channel<ToMember>(socket, {
    frameBytesMax: FRAME_BYTES_MAX,
    onMessages: (messages) => listener.onMessages(messages as ToClient[]),
    onClosed: (reason) => listener.onClosed(reason instanceof OtherProtocolError),
  });
}

/** Creates a backend that uses only etcd's gRPC API. */
export function connectBackend(
  endpoints: readonly string[],
  options: ConnectOptions,
  credentials: Credentials | null = credentialsFor(endpoints, options),
): RemoteBackend {
  const addresses = toEndpoints(endpoints).map(formatEndpoint);
  const timeoutMs = positive(options.timeoutMs ?? CALL_TIMEOUT_MS, 'timeoutMs');
  return new RemoteBackend(
    addresses,
    (address, client) => new GrpcEndpoint(address, credentials, { client }),
    timeoutMs,
    localClock,
    parseUser(options),
  );
}

export function parseUser({ user, password }: ConnectOptions): { name: string; password: string } | null {
  if (user === undefined && password === undefined) return null;
  if (typeof user === 'string' && typeof password === 'string') return { name: user, password };
  throw new InvalidArgumentError(`user and password must both be strings: got ${typeof user} and ${typeof password}`);
}

/** Returns the TLS credentials for these endpoints, or null for plaintext connections. */
export function credentialsFor(endpoints: string | readonly string[], options: ConnectOptions): Credentials | null {
  const schemes = schemesOf(endpoints);
  if (schemes.every((scheme) => scheme === 'http')) return null;
  const { tls, ca, cert, key, crl } = options;
  return tls || schemes.includes('https') || (ca ?? cert ?? key ?? crl) !== undefined ? new Credentials(options) : null;
}

/** Parses endpoints, given as an array or separated by commas or spaces. Each may start with `http://` or `https://`. */
export function toEndpoints(endpoints: string | readonly string[]): HostPort[] {
  const lists: unknown = typeof endpoints === 'string' ? [endpoints] : endpoints;
  const given = Array.isArray(lists)
    ? lists.flatMap((list) => (typeof list === 'string' ? splitList(list) : [list]))
    : [];
  if (given.length === 0) {
    throw new InvalidArgumentError(`endpoints must contain at least one host:port: got ${describe(endpoints)}`);
  }
  return given.map(toEndpoint);
}

export function toEndpoint(given: unknown): HostPort {
  const text = typeof given === 'string' ? splitScheme(splitList(given).join()).rest : '';
  if (text.includes('@'))
    throw new InvalidArgumentError(
      'an endpoint must not contain credentials: use host:port, and pass user and password separately',
    );
  const endpoint = parseEndpoint(text);
  if (endpoint !== null) return endpoint;
  throw new InvalidArgumentError(`an endpoint must be host:port, such as 127.0.0.1:2379: got ${describe(given)}`);
}
