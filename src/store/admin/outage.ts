/** Finds out why a cluster is unavailable, by probing its endpoints after a request has failed. */
import { connect } from 'node:net';
import { splitScheme } from '../../runtimes/host/net/endpoint.ts';
import type { StoreStatus } from '../client/backends/backend.ts';
import { proxyFor } from '../client/backends/proxy.ts';
import type { ConnectOptions } from '../client/connection.ts';
import { credentialsFor, toEndpoints } from '../client/connection.ts';
import { UnavailableError } from '../client/kv/errors.ts';
import { Members } from '../client/members.ts';
import { PROBE_TIMEOUT_MS, probe, seesQuorum } from './status.ts';

/** A loss of quorum as seen from this machine. The voters that do not respond may have a quorum among themselves. */
export interface QuorumLoss {
  /** Names of the members that respond, learners included. */
  readonly up: readonly string[];
  /** Names of the voters that do not respond. */
  readonly down: readonly string[];
  readonly voters: number;
  readonly quorum: number;
}

export type ConnectFailure =
  | { readonly type: 'proxyFailed'; readonly reason: string }
  | { readonly type: 'tlsFailed'; readonly endpoint: string; readonly reason: string }
  /** The server uses TLS, and the client does not. */
  | { readonly type: 'tlsRequired'; readonly endpoint: string }
  /** These endpoints accept TCP connections, but do not respond to requests. */
  | { readonly type: 'notAStore'; readonly endpoints: readonly string[] }
  | { readonly type: 'nothingListens' };

/**
 * Checks whether the members in `responses` lack a quorum. Returns null if any member serves a linearizable read, if a
 * quorum responds, or if `responses` is empty and the membership is therefore unknown.
 */
export async function findQuorumLoss(
  responses: ReadonlyMap<string, StoreStatus>,
  options: ConnectOptions,
): Promise<QuorumLoss | null> {
  const [status] = responses.values();
  const voters = status?.members.filter(({ learner }) => !learner) ?? [];
  if (voters.length === 0) return null;
  const others = voters.map(({ clientAddress }) => clientAddress).filter((at) => at !== '' && !responses.has(at));
  const [more, servesReads] = await Promise.all([probe(others, options, true), anySeesQuorum(responses, options)]);
  const up = new Set([...responses.values(), ...more.values()].map(({ name }) => name));
  const down = voters.map(({ name }) => name).filter((name) => !up.has(name));
  const quorum = Math.floor(voters.length / 2) + 1;
  if (voters.length - down.length >= quorum || servesReads || (await anySeesQuorum(more, options))) return null;
  return { up: [...up], down, voters: voters.length, quorum };
}

async function anySeesQuorum(responses: ReadonlyMap<string, StoreStatus>, options: ConnectOptions): Promise<boolean> {
  const reads = await Promise.all(responses.entries().map(([at, status]) => seesQuorum(at, status, options)));
  return reads.includes(true);
}

/** Finds the reason why none of the endpoints responds. */
export async function findConnectFailure(
  endpoints: readonly string[],
  options: ConnectOptions,
): Promise<ConnectFailure> {
  const proxied = endpoints.filter((at) => toEndpoints(at).some((target) => proxyFor(target) !== null));
  if (proxied.length > 0) {
    await using members = new Members(proxied, { ...options, timeoutMs: PROBE_TIMEOUT_MS });
    const error = await members.list().catch((error: unknown) => error);
    if (error instanceof UnavailableError) return { type: 'proxyFailed', reason: error.why };
  }
  const accepts = await Promise.all(endpoints.map(acceptsConnections));
  const listening = endpoints.filter((_, index) => accepts[index]);
  if (listening.length === 0) return { type: 'nothingListens' };
  const tlsFailures = await Promise.all(listening.map((at) => findTlsFailure(at, options)));
  return tlsFailures.find((failure) => failure !== null) ?? { type: 'notAStore', endpoints: listening };
}

/** Tries TLS even if `options` do not ask for it, to detect a TLS server behind a plaintext client. */
async function findTlsFailure(endpoint: string, options: ConnectOptions): Promise<ConnectFailure | null> {
  await using members = new Members([splitScheme(endpoint).rest], {
    ...options,
    tls: true,
    timeoutMs: PROBE_TIMEOUT_MS,
  });
  const response = await members.list().catch(() => null);
  const reason = members.tlsFailure;
  if (credentialsFor(endpoint, options) !== null) return reason ? { type: 'tlsFailed', endpoint, reason } : null;
  return response !== null || reason?.includes('certificate') ? { type: 'tlsRequired', endpoint } : null;
}

function acceptsConnections(endpoint: string): Promise<boolean> {
  return new Promise((resolve) => {
    const [at] = toEndpoints(endpoint);
    const socket = connect({ port: 0, ...at, timeout: PROBE_TIMEOUT_MS });
    const end = (accepted: boolean): void => {
      socket.destroy();
      resolve(accepted);
    };
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
    socket.once('timeout', () => end(false));
  });
}
