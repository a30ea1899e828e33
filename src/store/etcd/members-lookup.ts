import { get } from 'node:http';
import { isRecord } from '../../kernel/is-object.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { formatEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { collectLimited } from '../../runtimes/host/read-limited.ts';
import type { Credentials } from '../../runtimes/host/tls/credentials.ts';
import { dial, onTlsFailure } from '../../runtimes/host/tls/tls.ts';
import { MEMBERS_PATH, type MembersPage } from '../server/services/http/members.ts';
import { formatUrl, type Url } from './urls.ts';

const TIMEOUT_MS = 3_000;
const PAGE_BYTES_MAX = 4 * 2 ** 20;

/** Asks the member at a peer URL for its cluster's membership. Returns the reason if that fails. */
export async function lookUpMembers(url: Url, credentials: Credentials | null): Promise<MembersPage | string> {
  const failure = (why: string): string => `${formatUrl(url)}: ${why}`;
  const socket = dial(url, credentials);
  let tlsFailure: string | null = null;
  onTlsFailure(socket, (why) => {
    tlsFailure = why;
  });
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const { status, body } = await new Promise<{ status: number | undefined; body: Uint8Array }>((resolve, reject) => {
      const options = {
        createConnection: () => socket,
        path: MEMBERS_PATH,
        headers: { host: formatEndpoint(url) },
        signal,
      };
      get(options, (response) => {
        collectLimited(response, 'the response', PAGE_BYTES_MAX).then(
          (body) => resolve({ status: response.statusCode, body }),
          reject,
        );
      }).on('error', reject);
    });
    if (status !== 200) return failure(`HTTP status ${status}`);
    const page: unknown = JSON.parse(Buffer.from(body).toString());
    if (isMembersPage(page)) return page;
    return failure(
      Array.isArray(page)
        ? 'it runs etcd, whose cluster Coterie cannot join: see docs/operations/migration.md'
        : 'it is not a member',
    );
  } catch (error) {
    return failure(tlsFailure ?? (signal.aborted ? 'timed out' : errorMessage(error)));
  } finally {
    socket.destroy();
  }
}

function isMembersPage(page: unknown): page is MembersPage {
  if (!isRecord(page)) return false;
  const { clusterId, members } = page;
  return (
    typeof clusterId === 'string' && /^[\da-f]+$/.test(clusterId) && Array.isArray(members) && members.every(isListed)
  );
}

function isListed(member: unknown): boolean {
  if (!isRecord(member)) return false;
  const { id, node, peerAddresses, hasStarted } = member;
  const isText = (value: unknown): boolean => typeof value === 'string';
  return (
    isText(id) &&
    isText(node) &&
    typeof hasStarted === 'boolean' &&
    Array.isArray(peerAddresses) &&
    peerAddresses.every(isText)
  );
}
