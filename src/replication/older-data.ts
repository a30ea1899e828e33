/**
 * Migrates what a user's `Replica` stored with the six-argument constructor of releases 0.1 to 0.10. Slots, ballots and
 * sessions keep their numbers, and the state machine's keys stay where they are. There are two layouts:
 *
 *     0.1         memberships have no cluster id, commands have no principal, and sessions hold whole replies
 *     up to 0.10  the replica's own rows have the prefix `s/:`, and its log may still begin with records of 0.1
 *
 * Records are converted whenever they are read, until a checkpoint replaces them. Rows are converted in place, and the
 * next flush makes all of that durable at once, so a crash before it only repeats the migration.
 */
import { CodecError } from '../kernel/data/codec.ts';
import { decode } from '../kernel/data/decode.ts';
import { encode } from '../kernel/data/encode.ts';
import { isRecord } from '../kernel/is-object.ts';
import { afterPrefix, catchDamage, type Storage } from '../kernel/storage/storage.ts';
import { type Membership, membershipOf } from './membership/membership.ts';
import type { Limits } from './options.ts';

/** Cluster id given to every migrated group, because the old six-argument `Replica` constructor generated none. */
const CLUSTER_ID = '0000000000000001';
const OWN_PREFIX = 's/:';
/** Row keys of the old layouts. They are duplicated here so that they do not change with the current keys. */
const APPLIED_ROW = 'p';
const RECEIVING_ROW = 'r';
const SESSION_ROWS = ['s/0', OWN_PREFIX] as const;
/** Keys that the state machine was free to use, and that now mark an incomplete snapshot. */
const NEWLY_RESERVED_ROWS = ['r', 'rd'];

type Fields = Readonly<Record<string, unknown>>;
type Row = readonly [key: string, value: Uint8Array];
type SessionV1 = [id: number, activeAtMs: number, acknowledged: number, replies: Map<number, unknown>];

/**
 * Returns the limits of a group's session table. A migrated group has never evicted a session, and must not begin to:
 * a replay of its log would then refuse commands that it has already executed and acknowledged.
 */
export function sessionLimitsOf({ cluster }: Membership, limits: Limits): Limits {
  if (cluster !== CLUSTER_ID) return limits;
  return { ...limits, sessionsMax: Number.POSITIVE_INFINITY, outcomeBytesMax: Number.POSITIVE_INFINITY };
}

/** Returns whether this is an obsolete `asking` record. Such records counted restarts, as `Boot.life` does now. */
export function isObsoleteRecord(record: unknown): boolean {
  return isRecord(record) && record['type'] === 'asking';
}

/** Converts a log record of 0.1. Any other value is returned as it is, for its schema to check. */
export function upgradeRecord(record: unknown): unknown {
  if (!isRecord(record)) return record;
  if (record['type'] === 'base') return withCurrentMembership(record);
  const { vote } = record;
  if (!isRecord(vote) || !isRecord(vote['value'])) return record;
  const value = withPrincipals(withCurrentMembership(vote['value']));
  return value === vote['value'] ? record : { ...record, vote: { ...vote, value } };
}

function withCurrentMembership(holder: Fields): Fields {
  const { membership } = holder;
  return isMembershipV1(membership) ? { ...holder, membership: upgradeMembership(membership) } : holder;
}

function withPrincipals(value: Fields): Fields {
  const { type, commands } = value;
  if (type !== 'commands' || !Array.isArray(commands) || !commands.some(lacksPrincipal)) return value;
  return { ...value, commands: commands.map((one) => (lacksPrincipal(one) ? { ...one, principal: '' } : one)) };
}

function lacksPrincipal(command: unknown): command is Fields {
  return isRecord(command) && command['type'] === 'execute' && !('principal' in command);
}

function isMembershipV1(membership: unknown): membership is Fields {
  return isRecord(membership) && !('cluster' in membership) && !('addresses' in membership);
}

function upgradeMembership({ voters, learners, quorums }: Fields): Fields {
  return { ...membershipOf([]), cluster: CLUSTER_ID, voters, learners, quorums };
}

/** Converts the replica's own rows, and returns the number of bytes written: 0 if they are already current. */
export function upgradeRows(storage: Storage): number {
  const applied = catchDamage(
    () => storage.get(APPLIED_ROW),
    () => null, // the learner finds the damage again, and repairs the row
  );
  if (applied === null) return 0;
  const rows = applied === undefined ? prefixedRows(storage) : rowsOfV1(storage, applied);
  if (rows.length === 0) return 0;
  const taken = NEWLY_RESERVED_ROWS.find((key) => storage.get(key) !== undefined);
  if (taken !== undefined) {
    throw new Error(
      `cannot migrate the data of a six-argument Replica: its state machine has the key "${taken}", which a replica now ` +
        "needs. Move that row to another key in the node's definition, before it creates the Replica",
    );
  }
  for (const [key, value] of rows) {
    storage.delete(OWN_PREFIX + key);
    storage.set(key, value);
  }
  return rows.reduce((bytes, [, value]) => bytes + value.length, 0);
}

function prefixedRows(storage: Storage): Row[] {
  // In this layout, every flush wrote one of these two rows. Check them first, because a scan could hit a damaged row
  // of another layout.
  if ([APPLIED_ROW, RECEIVING_ROW].every((key) => storage.get(OWN_PREFIX + key) === undefined)) return [];
  const rows = storage.entries(OWN_PREFIX, afterPrefix(OWN_PREFIX));
  return Array.from(rows, ([key, value]) => [key.slice(OWN_PREFIX.length), value]);
}

function rowsOfV1(storage: Storage, applied: Uint8Array): Row[] {
  const [chosen, timeMs, membership, ballot] = decodeList(applied);
  if (!isMembershipV1(membership)) return [];
  const sessions = Array.from(storage.entries(...SESSION_ROWS), ([key, row]): Row => {
    const [id, activeAtMs, acknowledged, replies] = decode(row) as SessionV1;
    // An outcome is an array of numbers, so it stores the bytes of the encoded reply, as it did up to 0.10.
    const outcomes = new Map(Array.from(replies, ([sequence, reply]) => [sequence, Array.from(encode(reply))]));
    return [key, encode([id, activeAtMs, acknowledged, outcomes])];
  });
  return [[APPLIED_ROW, encode([chosen, timeMs, upgradeMembership(membership), ballot])], ...sessions];
}

/** Returns an empty list for a malformed row, which the learner then reports by name. */
function decodeList(row: Uint8Array): readonly unknown[] {
  try {
    const value = decode(row);
    return Array.isArray(value) ? value : [];
  } catch (error) {
    if (error instanceof CodecError) return [];
    throw error;
  }
}
