/**
 * Chooses the HTTP proxy for a gRPC connection, and opens a tunnel through it. Only the variable `grpc_proxy` sets a
 * proxy. Unlike grpc-js, this ignores `http_proxy` and `https_proxy`, which are set for the internet and rarely reach a
 * store.
 */
import { BlockList, isIP, type Socket } from 'node:net';
import { type Endpoint, formatEndpoint, isLoopback, isWildcard } from '../../../runtimes/host/net/endpoint.ts';
import { InvalidArgumentError } from '../kv/errors.ts';

const EXCEPTION_VARIABLES = ['no_grpc_proxy', 'no_proxy', 'NO_PROXY'] as const;
const HTTP_PORT = 80;
const TUNNEL_TIMEOUT_MS = 10_000;

export interface HttpProxy {
  /** `host:port` */
  readonly address: string;
  /** The proxy's URL without credentials, and the variable that it came from, for error messages. */
  readonly description: string;
  /** Value of the Proxy-Authorization header. */
  readonly authorization: string | null;
}

/** Returns the proxy to use for `target`, or null for a direct connection. */
export function proxyFor(target: Endpoint, environment: NodeJS.ProcessEnv = process.env): HttpProxy | null {
  const url = isProxied(target, environment) ? parseProxyUrl(environment) : null;
  if (url === null) return null;
  const { unescape: decode } = process.getBuiltinModule('node:querystring');
  const credentials = Buffer.from(`${decode(url.username)}:${decode(url.password)}`).toString('base64');
  const address = `${url.hostname}:${url.port || HTTP_PORT}`;
  return {
    address,
    description: `http://${address} (grpc_proxy)`,
    authorization: url.username === '' && url.password === '' ? null : `Basic ${credentials}`,
  };
}

/** @throws InvalidArgumentError  if `grpc_proxy` applies to `target`, and is malformed. Its value may hold a password */
export function checkProxy(target: Endpoint, environment: NodeJS.ProcessEnv = process.env): void {
  if (isProxied(target, environment) && parseProxyUrl(environment) === null)
    throw new InvalidArgumentError('the variable grpc_proxy must be a URL such as http://proxy.example:3128');
}

function isProxied(target: Endpoint, environment: NodeJS.ProcessEnv): boolean {
  if (!environment['grpc_proxy']) return false;
  const host = normalizeHost(target.host);
  if (isLocal(host)) return false;
  const exceptions = EXCEPTION_VARIABLES.map((name) => environment[name]).find(Boolean) ?? '';
  return !exceptions.split(/[\s,]+/).some((entry) => matches(entry, { host, port: target.port }));
}

function parseProxyUrl(environment: NodeJS.ProcessEnv): URL | null {
  const url = URL.parse(environment['grpc_proxy'] ?? '');
  // Also reject a URL with "@" after its host. That happens when the password has an unescaped "/", "?" or "#", which
  // makes the credentials parse as the host.
  return url?.protocol !== 'http:' || `${url.pathname}${url.search}${url.hash}`.includes('@') ? null : url;
}

/** @param problem  the rest of a sentence that starts with "the proxy …" */
export function describeProxyFailure({ description }: HttpProxy, { host }: Endpoint, problem: string): string {
  return `the proxy ${description} ${problem}; fix the proxy, or add ${host} to no_proxy`;
}

/** Sends CONNECT on a connection to the proxy. Rejects with an error whose message continues "the proxy …". */
export function openTunnel(socket: Socket, { authorization }: HttpProxy, target: Endpoint): Promise<void> {
  const path = formatEndpoint(target);
  const headers = { host: path, ...(authorization !== null && { 'proxy-authorization': authorization }) };
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const timer = setTimeout(() => reject(new Error('does not answer')), TUNNEL_TIMEOUT_MS).unref();
  process
    .getBuiltinModule('node:http')
    .request({ method: 'CONNECT', path, headers, createConnection: () => socket })
    .on('error', (error) => reject(new Error(`did not open a tunnel: ${error.message}`)))
    .once('connect', ({ statusCode = 0 }, _socket, head) => {
      if (statusCode < 200 || statusCode > 299) return reject(new Error(`answered with status ${statusCode}`));
      if (head.length > 0) socket.unshift(head);
      resolve();
    })
    .end();
  return promise.finally(() => clearTimeout(timer));
}

function normalizeHost(host: string): string {
  return host.toLowerCase().replace(/\.$/, '');
}

function isLocal(host: string): boolean {
  return isLoopback(host) || isWildcard(host) || /(^|\.)localhost$/.test(host) || isInSubnet(host, '127.0.0.0', 8);
}

/** Whether an entry of `no_proxy` covers the endpoint. It accepts the syntax of both curl and Go. */
function matches(entry: string, { host, port }: Endpoint): boolean {
  if (entry === '*') return true;
  const [, network, bits] = /^\[?([^\]]+)\]?\/(\d+)$/.exec(entry) ?? [];
  if (network !== undefined) return isInSubnet(host, network, Number(bits));
  const [, name = entry, onlyPort] = /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
  if (onlyPort !== undefined && Number(onlyPort) !== port) return false;
  if (isIP(host) !== 0) return isInSubnet(host, name, addressBits(name));
  const domain = normalizeHost(name).replace(/^\*?\./, '');
  return host === domain || host.endsWith(`.${domain}`);
}

function isInSubnet(host: string, network: string, bits: number): boolean {
  if (isIP(host) === 0 || isIP(network) === 0 || bits > addressBits(network)) return false;
  const subnet = new BlockList();
  subnet.addSubnet(network, bits, familyOf(network));
  return subnet.check(host, familyOf(host));
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6';
}

function addressBits(address: string): number {
  return isIP(address) === 4 ? 32 : 128;
}
