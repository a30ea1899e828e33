/** Follows a store through a member in this thread. */
import { WatchResponse } from '../../api/watch_pb.ts';
import { toWatchResponse } from '../../machine/watch/watches.ts';
import type { Member } from '../../server/api.ts';
import { WatchGoal, watchParts } from '../../server/keyspace/watch-parts.ts';
import { decodeRecord, type RestoreRecord } from '../file/restore-source.ts';
import {
  type ChangeStream,
  clockOf,
  READ_CLOCK,
  READ_REVISION,
  retentionSettingOf,
  type Snapshot,
  type SourceStore,
  watchAllFrom,
} from './source-store.ts';

export function followMember(member: Member): SourceStore {
  return {
    async readHead(signal) {
      const response = await member.call(READ_REVISION, { signal });
      if (response.type === 'refused') throw new Error(response.message);
      const time = member.isSharded ? null : await member.call(READ_CLOCK, { signal });
      if (time?.type === 'refused') throw new Error(time.message);
      const authVersion = String(member.auth.state.revision);
      const status = member.status();
      const { clusterId } = status;
      if (clusterId === 0n) throw new Error('the cluster has not chosen its id yet');
      return {
        clusterId,
        revision: response.revision,
        authVersion,
        isAuthCached: false,
        retention: retentionSettingOf(status),
        clock: clockOf(time?.clock ?? null, status),
      };
    },
    watch: (startRevision, signal) => watch(member, startRevision, signal),
    async readLeaseTtl(id, signal) {
      const response = await member.call({ type: 'leaseTimeToLive', id, keys: false, keysLimit: 0 }, { signal });
      if (response.type === 'refused') throw new Error(response.message);
      return response.grantedTtlSeconds > 0 ? response.grantedTtlSeconds : null;
    },
    takeSnapshot: (signal) => takeSnapshot(member, signal),
  };
}

function watch(member: Member, startRevision: number, signal: AbortSignal): ChangeStream {
  const goal = new WatchGoal();
  const request = watchAllFrom(startRevision);
  return {
    requestProgress: (revision) => goal.raise(revision),
    async *[Symbol.asyncIterator]() {
      for await (const part of watchParts(member.watches, request, signal, goal)) {
        yield toWatchResponse(part);
        if (part.type === 'compacted' || part.isPartial) continue;
        // A response with events confirms progress only up to its last event, so add a progress notification for the
        // rest.
        const last = part.events.at(-1)?.kv?.modRevision ?? part.through;
        if (last < part.through) yield WatchResponse.of({ revision: part.through });
      }
    },
  };
}

async function takeSnapshot(member: Member, signal: AbortSignal): Promise<Snapshot> {
  const state = await member.pin();
  async function* records(): AsyncGenerator<RestoreRecord> {
    for await (const page of state.latest()) {
      signal.throwIfAborted();
      for (const [key, row] of page) {
        const record = decodeRecord(key, row);
        if (record !== null) yield record;
      }
    }
    if (state.retention !== null) yield { type: 'retention', policy: state.retention };
  }
  const clockMs = state.hasDeadlines ? state.timeMs : null;
  return { revision: state.revision, clockMs, records: records(), release: async () => state[Symbol.dispose]() };
}
