import { schemesOf, splitList } from '../../runtimes/host/net/endpoint.ts';
import type { Backend } from '../../store/client/backends/backend.ts';
import { type ConnectOptions, connectNatively } from '../../store/client/connection.ts';
import type { Bytes } from '../../store/client/kv/bytes.ts';
import type { Selection } from '../../store/client/kv/selection.ts';
import type { SharedBackend } from '../../store/embedded/shared/shared-backend.ts';
import { BackedStore } from '../../store/facade/backed-store.ts';
import type { Namespace, Store } from '../../store/facade/store.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, settings, UsageError } from '../command.ts';
import { diagnose } from '../output/diagnosis.ts';
import type { Terminal } from '../terminal.ts';
import { DIRECTORY_FLAG, refusePathAsEndpoint } from './directory.ts';
import type { DirectoryOptions } from './directory-access.ts';
import { refuseHttp } from './host-port.ts';
import { NAMESPACE_FLAG, parseNamespace } from './namespace.ts';
import { parseTlsOptions, TLS_FLAGS } from './tls.ts';
import { parseCredentials, USER_FLAG } from './user.ts';

export const DEFAULT_ENDPOINT = '127.0.0.1:2379';
/** The client addresses of a default `up` cluster. The first is also the default of `serve`. */
const DEFAULT_ENDPOINTS = `${DEFAULT_ENDPOINT},127.0.0.1:12379,127.0.0.1:22379`;

export const ENDPOINT_FLAGS: Readonly<Record<string, Flag>> = settings({
  endpoints: {
    value: 'HOST:PORT,…',
    help: 'Client addresses of one or more members (default: 127.0.0.1, ports 2379, 12379 and 22379)',
  },
  ...TLS_FLAGS,
  ...USER_FLAG,
});

/** The flags of a command that works on a server or a data directory. */
export const STORE_FLAGS: Readonly<Record<string, Flag>> = { ...DIRECTORY_FLAG, ...ENDPOINT_FLAGS };

/** The flags of a command that works on keys, and so can work inside a namespace. */
export const DATA_FLAGS: Readonly<Record<string, Flag>> = { ...NAMESPACE_FLAG, ...STORE_FLAGS };

export const HEX_FLAG: Readonly<Record<'hex', Flag>> = {
  hex: { help: 'Read and print keys and values in hexadecimal' },
};

export const SELECTION_FLAGS: Readonly<Record<'prefix' | 'range', Flag>> = {
  prefix: { help: "Select all keys that start with KEY ('' selects every key)", excludes: ['range'] },
  range: { value: 'END', help: 'Select all keys from KEY (inclusive) to END (exclusive)' },
};

export function parseEndpoints(given: Arguments, env: Terminal['env']): string[] {
  const text = given.text('endpoints') ?? env.COTERIE_ENDPOINTS ?? DEFAULT_ENDPOINTS;
  return splitList(text);
}

/**
 * Parses the TLS and authentication flags. Every command that connects to a member must use these options.
 * @param addresses  the members that the command connects to
 */
export function parseConnectOptions(
  given: Arguments,
  env: Terminal['env'],
  addresses: readonly string[] = parseEndpoints(given, env),
): ConnectOptions {
  // One https:// endpoint enables TLS for all connections, because the addresses that the client later discovers from
  // the cluster have no scheme of their own. Any other address without a scheme follows the endpoints, too.
  const schemes = schemesOf(addresses);
  const inherited = schemes.includes(null) ? schemesOf(parseEndpoints(given, env)) : [];
  const tls = [...schemes, ...inherited].includes('https');
  const tlsFlag = Object.keys(TLS_FLAGS).find((flag) => given.has(flag));
  if (tlsFlag !== undefined) refuseHttp(addresses.join(), 'an endpoint', `--${tlsFlag}`);
  if (tls) refuseHttp(addresses.join(), 'an endpoint', "another endpoint's https://");
  return { ...parseTlsOptions(given), ...parseCredentials(given, env), ...(tls && { tls }) };
}

/** Connects to the store that the flags select, or opens its directory, runs `use`, and closes the store. */
export function withStore<T>(
  given: Arguments,
  terminal: Terminal,
  use: (store: Store) => Promise<T>,
  options: DirectoryOptions = {},
): Promise<T> {
  const useBackend = async (backend: Backend): Promise<T> => {
    await using store = new BackedStore(backend);
    return await use(store);
  };
  return withTarget(given, terminal, options, {
    directory: useBackend,
    server: (endpoints, access) => useBackend(connectNatively(endpoints, access)),
  });
}

/** A command's handlers for the two targets that `STORE_FLAGS` can select: a data directory or a server. */
interface TargetHandlers<T> {
  directory(backend: SharedBackend): Promise<T>;
  server(endpoints: readonly string[], access: ConnectOptions): Promise<T>;
}

/**
 * Runs the handler for the selected directory or server. A server's availability errors are rethrown with a diagnosis
 * of the cluster.
 */
export async function withTarget<T>(
  given: Arguments,
  terminal: Terminal,
  options: DirectoryOptions,
  handlers: TargetHandlers<T>,
): Promise<T> {
  const directory = given.text('data');
  if (directory !== undefined) {
    const { openDirectory } = await import('./directory-access.ts');
    await using opened = await openDirectory(directory, given, terminal, options);
    return await handlers.directory(opened.backend);
  }
  refusePathAsEndpoint(given);
  const [endpoints, access] = [parseEndpoints(given, terminal.env), parseConnectOptions(given, terminal.env)];
  try {
    return await handlers.server(endpoints, access);
  } catch (error) {
    throw await diagnose(error, endpoints, access, { suggestsDirectory: !given.has('endpoints') });
  }
}

/** Like `withStore`, for a command with `DATA_FLAGS`: `use` gets the namespace that they select, or else the store. */
export function withNamespace<T>(
  given: Arguments,
  terminal: Terminal,
  use: (store: Namespace) => Promise<T>,
  options: DirectoryOptions = {},
): Promise<T> {
  const prefix = parseNamespace(given);
  return withStore(given, terminal, (store) => use(prefix === undefined ? store : store.namespace(prefix)), options);
}

/** Parses a key or value argument: text, or hexadecimal with `--hex`. */
export function parseBytes(given: Arguments, typed: string, what: string): Bytes {
  if (!given.has('hex')) return typed;
  if (/^(?:[0-9a-fA-F]{2})*$/.test(typed)) return Buffer.from(typed, 'hex');
  throw new UsageError(`with --hex, ${what} must have two hexadecimal digits per byte, such as 00ff: got '${typed}'`);
}

/**
 * Parses a lease ID: a 64-bit integer in hexadecimal, or in decimal as `get --json` prints it, if it has too many
 * digits to be hexadecimal. Rejects 0, which the store treats as "no lease".
 */
export function parseLeaseId(typed: string): bigint {
  if (/^(?!0+$)[0-9a-fA-F]{1,16}$/.test(typed)) return BigInt.asIntN(64, BigInt(`0x${typed}`));
  if (/^-?[1-9]\d{16,18}$/.test(typed) && BigInt(typed) === BigInt.asIntN(64, BigInt(typed))) return BigInt(typed);
  throw new UsageError(`a lease ID must be hexadecimal, as printed by 'lease grant': got '${typed}'`);
}

/** Returns the keys selected by KEY, `--prefix` and `--range`. */
export function parseSelection(given: Arguments, at = 0): Selection {
  const key = parseBytes(given, given.at(at), 'KEY');
  const end = given.text('range');
  const to = end === undefined ? undefined : parseBytes(given, end, '--range');
  if (given.has('prefix')) return { prefix: key };
  if (to !== undefined) return { from: key, to };
  if (key.length === 0) throw new UsageError("KEY must not be empty: to select every key, use '' --prefix");
  return { key };
}
