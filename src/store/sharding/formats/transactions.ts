/** The parts of cross-shard transactions, as stored and sent since format 6. */
import {
  bigint,
  bytes,
  count,
  type Fields,
  flag,
  list,
  map,
  nullable,
  number,
  oneOf,
  optional,
  or,
  readonlyMap,
  record,
  type Schema,
  text,
} from '../../../kernel/data/schema.ts';
import type { Outcome } from '../../../replication/state-machine.ts';
import { StoreErrorCode } from '../../api/command_pb.ts';
import type { Span } from '../../api/span.ts';
import type { LeaseCondition } from '../../machine/auth/auth.ts';
import type { Attempt, ExpiredLease, Horizon, PrepareCommand, RequestId, RoutedRequest, Vote } from '../messages.ts';
import { shardV6 } from './map.ts';

export const spanV6: Schema<Span> = record<Span>({ single: ['single', flag], from: ['from', text], to: ['to', text] });

export const outcomesV6: Schema<Map<number, Outcome>> = map(number, list(number));

export const refusalV6: Schema<StoreErrorCode | null> = nullable(oneOf(...StoreErrorCode));

const requestIdV6 = record<RequestId>({
  client: ['client', text],
  sequence: ['sequence', number],
  acknowledged: ['acknowledged', number],
  stamp: ['stamp', optional(number)],
});

export const horizonV12: Schema<Horizon> = record<Horizon>({
  revision: ['revision', number],
  routerSequences: ['routerSequences', readonlyMap(text, number)],
});

export const ROUTED_REQUEST_FIELDS_V6: Fields<RoutedRequest> = {
  requestId: ['ticket', requestIdV6],
  age: ['age', number],
  authRevision: ['edition', number],
  body: ['body', bytes],
};

export const attemptV6: Schema<Attempt> = record<Attempt>({
  id: ['id', text],
  startRevision: ['begun', number],
  participantCount: ['size', count],
  participants: ['participants', list(shardV6)],
});

export const leaseConditionV6: Schema<LeaseCondition> = record<LeaseCondition>({
  lease: ['lease', or(bigint, 'all')],
  within: ['within', list(spanV6)],
});

export const EXPIRED_LEASE_FIELDS_V7: Fields<ExpiredLease> = { id: ['id', bigint], grantedAt: ['grantedAt', number] };

export const PREPARE_FIELDS_V6: Fields<Omit<PrepareCommand, 'type'>> = {
  ...ROUTED_REQUEST_FIELDS_V6,
  attempt: ['attempt', attemptV6],
  leaseReferences: ['loans', list(shardV6)],
  conditions: ['conditions', list(leaseConditionV6)],
  otherLeases: ['otherLeases', optional(list(record<ExpiredLease>(EXPIRED_LEASE_FIELDS_V7)))],
  skipsUnrelatedLocks: ['skipsUnrelatedLocks', optional(flag)],
  ordersDeletes: ['ordersDeletes', optional(flag)],
};

export const voteV6: Schema<Vote> = record<Vote>({
  number: ['number', number],
  compacted: ['compacted', number],
  compares: ['compares', list(nullable(flag))],
  counts: ['counts', list(number)],
  missingLeases: ['missingLeases', list(bigint)],
  refusal: ['refusal', refusalV6],
});
