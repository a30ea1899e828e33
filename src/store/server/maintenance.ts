import { readFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { RangeRequest, RangeResponse } from '../api/kv_pb.ts';
import { maintenanceService, StatusResponse } from '../api/maintenance_pb.ts';
import { status as grpcStatus } from '../api/status-codes.ts';
import { isRefused } from '../machine/refusal.ts';
import { EVERYTHING } from '../machine/requests.ts';
import type { MemberStatus } from './api.ts';
import { identity } from './header.ts';
import { PageSize, pagesOf } from './pages.ts';
import { Failure, refusalFailure } from './status.ts';
import { type FrontDoor, registerUnary } from './unary.ts';

/**
 * The version of etcd's API that is served: clients parse it as a semantic version, and some ask for features by it.
 * Our own is in the header `coterie-version` of a Status response.
 */
export const ETCD_API_VERSION = '3.4.0';

const ALARMS_ARE_OURS = new Failure(
  grpcStatus.UNIMPLEMENTED,
  'coterie: nobody sets or clears an alarm: NOSPACE is there for as long as the disks are full',
);

const NOT_LEADER = new Failure(grpcStatus.FAILED_PRECONDITION, 'etcdserver: not leader');
const NO_HEIR = new Failure(grpcStatus.FAILED_PRECONDITION, 'etcdserver: bad leader transferee');
const NOT_TAKEN_OVER = new Failure(
  grpcStatus.UNAVAILABLE,
  'etcdserver: request timed out, leader transfer took too long',
);

/** Serves etcd's Maintenance service, but for snapshots. */
export function serveMaintenance(door: FrontDoor): void {
  const { member } = door;
  const own = [['coterie-version', packageVersion()]] as const;
  registerUnary(door, maintenanceService.status, (_request, caller) => {
    caller.sendHeaders(own);
    return statusResponse(member.status());
  });
  registerUnary(door, maintenanceService.alarm, ({ action }) => {
    if (action !== 'get') return ALARMS_ARE_OURS;
    const status = member.status();
    const alarms = status.isFull ? [{ member: status.memberId, alarm: 'noSpace' } as const] : [];
    return { ...identity(status), revision: status.revision, alarms };
  });
  registerUnary(door, maintenanceService.defragment, async () => {
    await member.reclaim();
    return { ...identity(member.status()), revision: member.status().revision };
  });
  registerUnary(door, maintenanceService.moveLeader, async ({ target }) => {
    const { leaderId, memberId, members } = member.status();
    if (leaderId !== memberId) return NOT_LEADER;
    const heir = members.find(({ id, learner }) => id === target && !learner);
    if (heir === undefined) return NO_HEIR;
    if (target !== memberId) await member.handOver(heir.name);
    const status = member.status();
    return status.leaderId === target ? { ...identity(status), revision: status.revision } : NOT_TAKEN_OVER;
  });
  // Members that hash the same at a revision hold the same there. The figure is not that of an etcd.
  registerUnary(door, maintenanceService.hashKV, async (request, { signal }) => {
    const everything = RangeRequest.of({ ...EVERYTHING, revision: request.revision, stale: true, uncounted: true });
    let hash = 0;
    let hashRevision = request.revision;
    for await (const page of pagesOf(everything, new PageSize(), (next) => member.call(next, { signal }))) {
      if (isRefused(page)) return refusalFailure(page);
      hash = crc32(RangeResponse.encodePart({ kvs: page.kvs }), hash);
      hashRevision ||= page.revision;
    }
    const status = member.status();
    const { revision, compactRevision = -1 } = status;
    return { ...identity(status), revision, hash, compactRevision, hashRevision };
  });
}

function statusResponse(status: MemberStatus): StatusResponse {
  const { revision, storageBytes, storageBytesInUse, leaderId, chosenSlot, appliedSlot, leader, members } = status;
  const errors = leader === null ? ['etcdserver: no leader'] : [];
  if (status.isFull) errors.push(`memberID:${status.memberId} alarm:NOSPACE `);
  return StatusResponse.of({
    ...identity(status),
    ...{ revision, storageBytes, storageBytesInUse, leaderId, chosenSlot, appliedSlot },
    ...{ sessions: status.sessions, sessionBytes: status.sessionBytes, answerBytes: status.answerBytes },
    version: ETCD_API_VERSION,
    errors,
    learner: members.some(({ id, learner }) => id === status.memberId && learner),
  });
}

export function packageVersion(): string {
  const text = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8');
  const { version }: { readonly version: string } = JSON.parse(text);
  return version;
}
