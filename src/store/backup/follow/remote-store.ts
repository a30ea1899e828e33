/**
 * Follows a cluster over the network. All requests go to one member, so a failed linearizable read also shows that its
 * watch cannot be trusted to deliver: that member is down, frozen or cut off. The next one then takes over.
 */
import { assert } from '../../../kernel/assert.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { Credentials } from '../../../runtimes/host/tls/credentials.ts';
import { GrpcEndpoint } from '../../client/backends/grpc-endpoint.ts';
import { cannotConnect, NO_MEMBER, noMember } from '../../client/backends/remote.ts';
import { type ConnectOptions, connectBackend, credentialsFor, toEndpoints } from '../../client/connection.ts';
import { RefusedError, UnavailableError } from '../../client/kv/errors.ts';
import type { ChangeStream, HeadOptions, Snapshot, SourceStore, StoreHead } from '../uploader/source-store.ts';
import { type MemberConnection, RemoteMember } from './remote-member.ts';

/** Timeout after which the next member is tried. It is long enough for a login. */
const MEMBER_TIMEOUT_MS = 4_000;

export class RemoteStore implements SourceStore, AsyncDisposable {
  readonly #connections: readonly MemberConnection[];
  /** The members, starting with the one in use. */
  #members: readonly RemoteMember[];
  /** Aborts the watches and snapshots of the member in use, on a failover to another. */
  #replaced = new AbortController();

  constructor(endpoints: readonly string[], options: ConnectOptions) {
    const credentials = credentialsFor(endpoints, options);
    const withTimeout = { timeoutMs: MEMBER_TIMEOUT_MS, ...options };
    this.#connections = toEndpoints(endpoints).map((at) => connect(formatEndpoint(at), withTimeout, credentials));
    this.#members = this.#connections.map((connection) => new RemoteMember(connection));
  }

  async readHead(signal: AbortSignal, options?: HeadOptions): Promise<StoreHead> {
    const failures: string[] = [];
    for (const member of this.#members) {
      try {
        const head = await member.readHead(signal, options);
        this.#use(member);
        return head;
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof RefusedError || this.#members.length === 1) throw error;
        failures.push(error instanceof UnavailableError ? error.why.replace(NO_MEMBER, '') : errorMessage(error));
      }
    }
    throw noMember(failures, this.#connections.find(({ backend }) => backend.tlsFailure)?.backend.tlsFailure);
  }

  watch(startRevision: number, signal: AbortSignal): ChangeStream {
    return this.#current.watch(startRevision, AbortSignal.any([signal, this.#replaced.signal]));
  }

  readLeaseTtl(id: bigint, signal: AbortSignal): Promise<number | null> {
    return this.#current.readLeaseTtl(id, signal);
  }

  takeSnapshot(signal: AbortSignal): Promise<Snapshot> {
    return this.#current.takeSnapshot(AbortSignal.any([signal, this.#replaced.signal]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#connections.map(({ backend }) => backend.close()));
  }

  get #current(): RemoteMember {
    const [member] = this.#members;
    assert(member !== undefined, 'a cluster has at least one endpoint');
    return member;
  }

  #use(member: RemoteMember): void {
    const index = this.#members.indexOf(member);
    if (index === 0) return;
    this.#members = [...this.#members.slice(index), ...this.#members.slice(0, index)];
    this.#replaced.abort(new Error('the member has stopped responding, and another has taken over'));
    this.#replaced = new AbortController();
  }
}

function connect(address: string, options: ConnectOptions, credentials: Credentials | null): MemberConnection {
  const backend = connectBackend([address], options, credentials);
  /** Streams a snapshot over a separate connection, so that it does not delay the watch. */
  async function* snapshot(signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const endpoint = new GrpcEndpoint(address, credentials);
    try {
      if (!(await endpoint.connected(MEMBER_TIMEOUT_MS))) throw new Error(cannotConnect(endpoint));
      yield* endpoint.snapshot(signal, (await backend.login?.token(signal)) ?? '');
    } catch (error) {
      signal.throwIfAborted();
      throw new Error(`cannot get a snapshot from ${address}: ${errorMessage(error)}`);
    } finally {
      endpoint.close();
    }
  }
  return { backend, snapshot };
}
