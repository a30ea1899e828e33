/** The records that the replica manager writes to the write-ahead log, as of format 6. */
import { count, list, nullable, record, type Schema, union } from '../../../kernel/data/schema.ts';
import { ballotV4, membershipV4 } from '../../../replication/schema.ts';
import type { Tombstone } from '../placement/messages.ts';
import type { ManagerRecord, ReplicaSeed } from '../replica-manager.ts';

const tombstoneV6 = union<Tombstone>({
  tombstone: {
    group: ['group', count],
    version: ['version', count],
    promised: ['promised', ballotV4],
    lastSequence: ['turns', count],
    nextQuestion: ['nextQuestion', count],
  },
});

export const managerRecordV6: Schema<ManagerRecord> = record<ManagerRecord>({
  mapVersionFloor: ['floor', count],
  tombstones: ['tombstones', list(tombstoneV6)],
});

/** The record from which a group's replica is started again after a restart. */
export const seedV6: Schema<ReplicaSeed> = record<ReplicaSeed>({
  group: ['group', count],
  initial: ['initial', nullable(membershipV4)],
  predecessor: ['predecessor', nullable(tombstoneV6)],
});
