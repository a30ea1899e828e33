/**
 * A command batch: several commands from one router for one group, in one Multi-Paxos command with one reply. It exists
 * since format 7, and is stored in the group's log.
 *
 *     batch    00 67 72 62 | number of commands (1 byte) | the fields of all commands, as one flat array
 *     reply    the fields of all results, as one flat array
 *
 * The arrays are positional, because field names and schemas would cost more than executing a put. Each command or
 * result starts with its tag. A list is its length, followed by its items. Since format 12, the tag of a write or
 * a prepare may be followed by its stamp, which is a number where the client's name would be.
 */

import { CodecError } from '../../../kernel/data/codec.ts';
import { decode } from '../../../kernel/data/decode.ts';
import { encodeWithHeadroom } from '../../../kernel/data/encode.ts';
import { isCount } from '../../../kernel/data/plain.ts';
import { isBytes } from '../../../kernel/realms.ts';
import { StoreErrorCode, StoreResponse } from '../../api/command_pb.ts';
import type { Shard } from '../../api/shard.ts';
import { WireError } from '../../api/wire.ts';
import type { Attempt, CommandResult, CoreCommand, GroupCommand, RequestId, RoutedRequest, Vote } from '../messages.ts';
import { NO_VOTE } from '../txn/decision.ts';
import { isReply } from './replies.ts';

export const BATCH_COMMANDS_MAX = 255;
/** Size limit of the responses in one reply. The router builds any further ones from history. */
const RESPONSE_BYTES_MAX = 2 << 20;

const PREFIX = Uint8Array.of(0, 0x67, 0x72, 0x62);
const [WRITE, PREPARE, COMMIT, DROP] = [0, 1, 2, 3];
const [EXECUTED, PREPARED, DONE, OTHER] = [0, 1, 2, 3];

export type BatchedCommand = GroupCommand & { readonly type: 'write' | 'prepare' | 'commit' | 'drop' };

/**
 * Returns whether a command can be batched. The batch format lacks the rare fields of a prepare: those for leases, and
 * for deletes across hash partitions.
 */
export function isBatchable(command: GroupCommand | CoreCommand): command is BatchedCommand {
  if (command.type !== 'prepare')
    return command.type === 'write' || command.type === 'commit' || command.type === 'drop';
  const { leaseReferences, conditions, otherLeases, skipsUnrelatedLocks, ordersDeletes } = command;
  if (skipsUnrelatedLocks || ordersDeletes) return false;
  return leaseReferences.length + conditions.length === 0 && otherLeases === undefined;
}

/** Returns the number of commands that a batch declares, or 0 if the bytes are not a batch. */
export function batchLength(bytes: Uint8Array): number {
  for (let at = 0; at < PREFIX.length; at += 1) if (bytes[at] !== PREFIX[at]) return 0;
  return bytes[PREFIX.length] ?? 0;
}

// ------------------------------------------------------------------------------------------------------- writing

export function encodeBatch(commands: readonly BatchedCommand[]): Uint8Array {
  if (commands.length < 1 || commands.length > BATCH_COMMANDS_MAX)
    throw new RangeError(`a batch must have from 1 to ${BATCH_COMMANDS_MAX} commands (got ${commands.length})`);
  const fields: unknown[] = [];
  for (const command of commands) writeCommand(command, fields);
  const bytes = encodeWithHeadroom(PREFIX.length + 1, fields);
  bytes.set(PREFIX);
  bytes[PREFIX.length] = commands.length;
  return bytes;
}

function writeCommand(command: BatchedCommand, fields: unknown[]): void {
  switch (command.type) {
    case 'write':
      writeRequest(WRITE, command, fields);
      fields.push(command.epoch, command.rejection, command.deleteKeysMax);
      return;
    case 'prepare':
      writeRequest(PREPARE, command, fields);
      return writeAttempt(command.attempt, fields);
    case 'commit':
      fields.push(COMMIT, command.id);
      for (const vote of command.votes) writeVote(vote, fields);
      fields.push(command.deleteKeysMax);
      return;
    case 'drop':
      fields.push(DROP, command.id, command.startRevision, command.keepMs);
      return;
    default:
      return command satisfies never;
  }
}

function writeRequest(tag: number, { requestId, age, authRevision, body }: RoutedRequest, fields: unknown[]): void {
  fields.push(tag);
  if (requestId.stamp !== undefined) fields.push(requestId.stamp);
  fields.push(requestId.client, requestId.sequence, requestId.acknowledged, age, authRevision, body);
}

function writeAttempt({ id, startRevision, participantCount, participants }: Attempt, fields: unknown[]): void {
  fields.push(id, startRevision, participantCount, participants.length);
  for (const { group, epoch, from, to, partition } of participants) {
    fields.push(group, epoch, from, to, partition?.count ?? null);
    if (partition !== null) fields.push(partition.index);
  }
}

function writeVote(vote: Vote, fields: unknown[]): void {
  if (vote === NO_VOTE) return void fields.push(null);
  fields.push(vote.number, vote.compacted, vote.refusal);
  writeList(vote.compares, fields);
  writeList(vote.counts, fields);
  writeList(vote.missingLeases, fields);
}

function writeList(items: readonly unknown[], fields: unknown[]): void {
  fields.push(items.length);
  for (const item of items) fields.push(item);
}

/** @param responseOf  builds the client's response to the command at an index, or returns null to leave it to the router */
export function batchReply(
  results: readonly CommandResult[],
  responseOf: (index: number) => StoreResponse | null,
): unknown[] {
  const fields: unknown[] = [];
  let responseBytes = 0;
  let index = 0;
  for (const result of results) {
    if (result.type === 'executed') {
      const response = responseBytes < RESPONSE_BYTES_MAX ? responseOf(index) : null;
      const encoded = response === null ? null : StoreResponse.encode(response);
      responseBytes += encoded?.length ?? 0;
      fields.push(EXECUTED);
      writeList(result.outcome, fields);
      fields.push(encoded);
    } else if (result.type === 'prepared') {
      fields.push(PREPARED);
      writeVote(result.vote, fields);
    } else if (result.type === 'done') fields.push(DONE, result.number);
    else fields.push(OTHER, result);
    index += 1;
  }
  return fields;
}

// ------------------------------------------------------------------------------------------------------- reading

/** Decodes a batch. Returns null for malformed bytes, in which case every replica skips all of the batch's commands. */
export function decodeBatch(bytes: Uint8Array): BatchedCommand[] | null {
  const length = batchLength(bytes);
  if (length === 0) return null;
  return readAll(() => decode(bytes.subarray(PREFIX.length + 1)), length, readCommand);
}

/** Returns null unless the reply has a well-formed result for each of `length` commands. */
export function readBatchReply(reply: unknown, length: number): CommandResult[] | null {
  return readAll(() => reply, length, readResult);
}

function readAll<Item>(fields: () => unknown, length: number, read: (reader: FieldReader) => Item): Item[] | null {
  try {
    const reader = new FieldReader(fields());
    const items = reader.items(length, read);
    return reader.isAtEnd ? items : null;
  } catch (error) {
    if (error instanceof MalformedFieldError || error instanceof CodecError || error instanceof WireError) return null;
    throw error;
  }
}

/** Object literals evaluate their properties in order, so the order of the properties here is the format. */
function readCommand(reader: FieldReader): BatchedCommand {
  switch (reader.next()) {
    case WRITE:
      return withDeleteLimit(
        {
          type: 'write',
          requestId: readRequestId(reader),
          age: reader.number(),
          authRevision: reader.number(),
          body: reader.bytes(),
          epoch: reader.number(),
          rejection: readRefusal(reader),
        },
        reader,
      );
    case PREPARE:
      return {
        type: 'prepare',
        requestId: readRequestId(reader),
        age: reader.number(),
        authRevision: reader.number(),
        body: reader.bytes(),
        attempt: readAttempt(reader),
        leaseReferences: [],
        conditions: [],
      };
    case COMMIT:
      return withDeleteLimit(
        { type: 'commit', id: reader.text(), votes: [readVote(reader), readVote(reader), readVote(reader)] as const },
        reader,
      );
    case DROP: {
      const drop = { type: 'drop', id: reader.text(), startRevision: reader.number() } as const;
      return reader.skips(undefined) ? drop : { ...drop, keepMs: reader.number() };
    }
    default:
      throw new MalformedFieldError();
  }
}

function withDeleteLimit<const Command>(command: Command, reader: FieldReader): Command {
  return reader.skips(undefined) ? command : { ...command, deleteKeysMax: reader.count() };
}

function readRequestId(reader: FieldReader): RequestId {
  const first = reader.next();
  if (typeof first === 'string') return { client: first, sequence: reader.number(), acknowledged: reader.number() };
  if (typeof first !== 'number') return malformed();
  return { client: reader.text(), sequence: reader.number(), acknowledged: reader.number(), stamp: first };
}

function readAttempt(reader: FieldReader): Attempt {
  return {
    id: reader.text(),
    startRevision: reader.number(),
    participantCount: reader.count(),
    participants: reader.list(readShard),
  };
}

function readShard(reader: FieldReader): Shard {
  return {
    group: reader.count(),
    epoch: reader.count(),
    from: reader.text(),
    to: reader.text(),
    partition: reader.skips(null) ? null : readPartition(reader),
  };
}

function readPartition(reader: FieldReader): Shard['partition'] {
  const count = reader.count();
  return { index: reader.count(), count };
}

function readVote(reader: FieldReader): Vote {
  if (reader.skips(null)) return NO_VOTE;
  const number = reader.number();
  const compacted = reader.number();
  const refusal = readRefusal(reader);
  return {
    number,
    compacted,
    compares: reader.list(readCompareResult),
    counts: reader.list(readNumber),
    missingLeases: reader.list(readLease),
    refusal,
  };
}

function readRefusal(reader: FieldReader): StoreErrorCode | null {
  if (reader.skips(null)) return null;
  const name = reader.text();
  return StoreErrorCode.find((code) => code === name) ?? malformed();
}

function readCompareResult(reader: FieldReader): boolean | null {
  const value = reader.next();
  return value === null || typeof value === 'boolean' ? value : malformed();
}

function readNumber(reader: FieldReader): number {
  return reader.number();
}

function readLease(reader: FieldReader): bigint {
  const value = reader.next();
  return typeof value === 'bigint' ? value : malformed();
}

function readResult(reader: FieldReader): CommandResult {
  switch (reader.next()) {
    case EXECUTED:
      return {
        type: 'executed',
        outcome: reader.list(readNumber),
        response: reader.skips(null) ? null : StoreResponse.decode(reader.bytes()),
      };
    case PREPARED:
      return { type: 'prepared', vote: readVote(reader) };
    case DONE:
      return { type: 'done', number: reader.number() };
    case OTHER: {
      const result = reader.next();
      return isReply('verdict', result) ? result : malformed();
    }
    default:
      throw new MalformedFieldError();
  }
}

class MalformedFieldError extends Error {}

function malformed(): never {
  throw new MalformedFieldError();
}

/** Reads a flat array in order. Throws `MalformedFieldError` for a field that is missing or has another type. */
class FieldReader {
  readonly #fields: readonly unknown[];
  #at = 0;

  constructor(fields: unknown) {
    this.#fields = Array.isArray(fields) ? fields : malformed();
  }

  get isAtEnd(): boolean {
    return this.#at === this.#fields.length;
  }

  next(): unknown {
    return this.#at < this.#fields.length ? this.#fields[this.#at++] : malformed();
  }

  /** Consumes the next field if it is `absent`, and returns whether it was. */
  skips(absent: null | undefined): boolean {
    if (this.next() === absent) return true;
    this.#at -= 1;
    return false;
  }

  number(): number {
    const value = this.next();
    return typeof value === 'number' ? value : malformed();
  }

  count(): number {
    const value = this.next();
    return isCount(value) ? value : malformed();
  }

  text(): string {
    const value = this.next();
    return typeof value === 'string' ? value : malformed();
  }

  bytes(): Uint8Array {
    const value = this.next();
    return isBytes(value) ? value : malformed();
  }

  list<Item>(read: (reader: FieldReader) => Item): Item[] {
    return this.items(this.count(), read);
  }

  items<Item>(length: number, read: (reader: FieldReader) => Item): Item[] {
    const items: Item[] = [];
    for (let index = 0; index < length; index += 1) items.push(read(this));
    return items;
  }
}
