/** Turns endpoints and connection options into a backend that reaches a cluster. */
import { randomBytes } from 'node:crypto';
import { isIP, Socket } from 'node:net';
import type { OptionTypes } from '../../kernel/options.ts';
import { isBytes } from '../../kernel/realms.ts';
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
import { checkProxy, proxyFor } from './backends/proxy.ts';
import { RemoteBackend } from './backends/remote.ts';
import { localClock } from './kv/clock.ts';
import { InvalidArgumentError } from './kv/errors.ts';
import { positive } from './kv/operations.ts';
import { checkOptions } from './kv/options/check-options.ts';

export interface ConnectOptions extends TlsOptions {
  /**
   * Connects with TLS. TLS is also enabled by `ca`, `cert`, `key`, `crl` or an `https://` endpoint. None of these can be
   * combined with `tls: false` or with an `http://` endpoint. Default: TLS is off unless one of them enables it.
   */
  readonly tls?: boolean | undefined;
  /**
   * Timeout for each call in milliseconds, including retries and failover. Default: 7000. A write that times out
   * rejects with `unknownOutcome`, or with `unavailable` if it was certainly not executed.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Also connects to the other members that the given endpoints report. Pass false to use only the given endpoints.
   * Default: true.
   */
  readonly discover?: boolean | undefined;
  /**
   * User name, given together with `password`. It is used once authentication is enabled, and tokens are fetched and
   * renewed automatically. Default: none.
   */
  readonly user?: string | undefined;
  /** Password for `user`. */
  readonly password?: string | undefined;
}

/**
 * The options that `connect()` and `open()` share. They have their own validator, `checkAccess`, whose errors reveal no
 * secret.
 */
export const ACCESS_OPTIONS = {
  ca: 'custom',
  cert: 'custom',
  key: 'custom',
  crl: 'custom',
  user: 'custom',
  password: 'custom',
} as const;

const CONNECTION_OPTIONS: OptionTypes<Omit<ConnectOptions, keyof typeof ACCESS_OPTIONS>> = {
  tls: 'boolean',
  timeoutMs: 'number',
  discover: 'boolean',
};
const PEM_OPTIONS = ['ca', 'cert', 'key', 'crl'] as const;

/**
 * Maximum size of a frame received from a member. It is very large because a reply that lists all keys of a lease is
 * not paginated.
 */
const FRAME_BYTES_MAX = 2 ** 30;

/** Validates the options of a public call that connects to `endpoints`. */
export function checkConnectOptions(
  call: string,
  endpoints: string | readonly string[],
  options: ConnectOptions,
): void {
  checkOptions(call, options, { ...CONNECTION_OPTIONS, ...ACCESS_OPTIONS });
  checkAccess(options);
  if (options.timeoutMs !== undefined) positive(options.timeoutMs, 'timeoutMs');
  const cause = findTlsCause(endpoints, options);
  if (cause !== null && options.tls === false)
    throw new InvalidArgumentError(`"tls" is false, but ${cause} asks for TLS: remove one of them`);
}

export function checkAccess(options: ConnectOptions): void {
  parseUser(options);
  for (const name of PEM_OPTIONS) {
    const value: unknown = options[name];
    if (value === undefined || (typeof value === 'string' && value !== '') || isBytes(value)) continue;
    throw new InvalidArgumentError(
      `the option "${name}" must be a path, or PEM as text or bytes: got ${describe(value)}`,
    );
  }
}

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
      // Only gRPC can use an HTTP proxy. With a proxy, gRPC carries every call, so that writes and watches take the
      // same route.
      if (proxyFor(endpoint) !== null) return nativeChannel(new Socket().destroy(new OtherProtocolError()), listener);
      const found = isIP(endpoint.host) === 0 ? lookUp(endpoint.host) : null;
      const resolved = found && Promise.allSettled([found]);
      const socket = dial(endpoint, credentials, found ? { lookup: toLookupOption(() => found) } : {}).unref();
      // Unref again after connecting: for each further address of a name, Node creates a new handle that keeps the
      // process alive.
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
  const targets = toEndpoints(endpoints);
  for (const target of targets) checkProxy(target);
  const timeoutMs = positive(options.timeoutMs ?? CALL_TIMEOUT_MS, 'timeoutMs');
  return new RemoteBackend(
    targets.map(formatEndpoint),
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
  return findTlsCause(endpoints, options) === null ? null : new Credentials(options);
}

/**
 * Returns a description of the option or address that enables TLS, for an error message, or null if TLS is off.
 * @throws InvalidArgumentError  if TLS is enabled, but an address starts with `http://`
 */
export function findTlsCause(addresses: string | readonly string[], options: ConnectOptions): string | null {
  const schemes = schemesOf(addresses);
  const option = PEM_OPTIONS.find((name) => options[name] !== undefined) ?? (options.tls ? 'tls' : null);
  const cause = schemes.includes('https') ? 'an https:// address' : option && `the option "${option}"`;
  if (cause === null || !schemes.includes('http')) return cause;
  throw new InvalidArgumentError(
    `an address starts with http://, which means no TLS, but ${cause} asks for TLS: write https://, or use no TLS at all`,
  );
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
