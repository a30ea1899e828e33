import { isError } from '../../../kernel/realms.ts';
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { isServiceError, toCallFailure } from '../../client/backends/call-failure.ts';
import { GrpcEndpoint } from '../../client/backends/grpc-endpoint.ts';
import { cannotConnect, noMember, type RemoteBackend } from '../../client/backends/remote.ts';
import { type ConnectOptions, connectBackend, credentialsFor, toEndpoints } from '../../client/connection.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import { BackupError } from '../file/backup-file.ts';

const CONNECT_MS = 5_000;
const STATUS_MS = 3_000;

/**
 * Passes a backup to `receive`, trying each endpoint until one sends a complete snapshot. A `BackupError` from `receive`
 * ends the attempts.
 */
export async function downloadBackup<Received>(
  endpoints: readonly string[],
  options: ConnectOptions,
  signal: AbortSignal,
  receive: (chunks: AsyncIterable<Uint8Array>) => Promise<Received>,
): Promise<Received> {
  const credentials = credentialsFor(endpoints, options);
  const failures: string[] = [];
  for (const address of toEndpoints(endpoints).map(formatEndpoint)) {
    const endpoint = new GrpcEndpoint(address, credentials);
    const backend = connectBackend([address], options, credentials);
    try {
      const token = (await backend.login?.token(signal)) ?? '';
      if (await endpoint.connected(CONNECT_MS)) return await receive(endpoint.snapshot(signal, token));
      failures.push(cannotConnect(endpoint));
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof BackupError || error instanceof RefusedError || !isError(error)) throw error;
      failures.push(`${address}: ${reasonOf(error)}`);
      if (isServiceError(error) && (await hasLeaderlessGroup(backend, signal))) break;
    } finally {
      endpoint.close();
      await backend.close();
    }
  }
  throw noMember(failures);
}

/**
 * Returns whether the core has a leader, but knows of none for some other group. A backup needs every group, so trying
 * another member would then fail too.
 */
async function hasLeaderlessGroup(backend: RemoteBackend, signal: AbortSignal): Promise<boolean> {
  const status = await backend.status(AbortSignal.any([signal, AbortSignal.timeout(STATUS_MS)])).catch(() => null);
  return status !== null && status.leader !== null && (status.leaderlessGroups ?? 0) > 0;
}

/**
 * Returns a message that explains why a request to one member failed.
 * @throws RefusedError  if the request was rejected, in which case trying another member is pointless
 */
function reasonOf(error: Error): string {
  if (!isServiceError(error)) return error.message;
  const failure = toCallFailure(error);
  if (failure.type === 'refused') throw new RefusedError(failure.refusal.code, failure.refusal.message);
  return failure.why;
}
