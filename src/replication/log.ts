import { assert } from '../kernel/assert.ts';
import { renewed } from '../kernel/data/renewed.ts';
import { unpooled } from '../kernel/data/unpooled.ts';
import type { Ballot } from './ballot.ts';
import type { Command, Value } from './messages.ts';

declare const slotBrand: unique symbol;

/** A position in the replicated log, like an index in Raft. The first slot is 1. */
export type Slot = number & { readonly [slotBrand]: true };

/** The position before the first slot. */
export const NO_SLOT: Slot = 0 as Slot;

/** Returns the slot `count` positions after `slot`. `count` defaults to 1. */
export function slotAfter(slot: Slot, count = 1): Slot {
  return (slot + count) as Slot;
}

/** The value that an acceptor last accepted for a slot, and the ballot at which it did. */
export interface Vote {
  readonly slot: Slot;
  readonly ballot: Ballot;
  readonly value: Value;
}

/**
 * An acceptor's votes, in memory. Invariant: every vote has `base < slot <= last`, possibly with gaps. Slots up to
 * `base` are chosen and exist only in the storage, so they can be sent to a peer only as a snapshot.
 */
export class Log {
  base: Slot = NO_SLOT;
  last: Slot = NO_SLOT;
  votes: Map<Slot, Vote> = new Map();
  /** Estimated size of all votes. */
  bytes = 0;

  get(slot: Slot): Vote | undefined {
    return this.votes.get(slot);
  }

  put(vote: Vote): void {
    if (vote.slot <= this.base) return;
    this.forget(vote.slot);
    this.votes.set(vote.slot, { ...vote, value: unpooledValue(vote.value) });
    this.bytes += sizeOf(vote.value);
    if (vote.slot > this.last) this.last = vote.slot;
  }

  /** Drops the votes for all slots up to and including `base`. */
  dropThrough(base: Slot): void {
    if (base <= this.base) return;
    for (let slot = slotAfter(this.base); slot <= base && slot <= this.last; slot = slotAfter(slot)) this.forget(slot);
    this.base = base;
    if (this.last < base) this.last = base;
  }

  /** Returns the estimated size of the votes for slots above `slot`. */
  bytesAbove(slot: Slot): number {
    let bytes = 0;
    for (let above = slotAfter(slot); above <= this.last; above = slotAfter(above)) {
      const vote = this.votes.get(above);
      if (vote !== undefined) bytes += sizeOf(vote.value);
    }
    return bytes;
  }

  /** Drops the oldest votes until at most `bytesMax` remain, but none for a slot above `through`. */
  shrink(through: Slot, bytesMax: number): void {
    while (this.base < through && this.bytes > bytesMax) this.dropThrough(slotAfter(this.base));
    this.votes = renewed(this.votes);
  }

  private forget(slot: Slot): void {
    const vote = this.votes.get(slot);
    if (vote === undefined) return;
    this.bytes -= sizeOf(vote.value);
    this.votes.delete(slot);
  }

  /** Returns one page of votes from slot `first` on, in slot order. `complete` is true on the last page. */
  from(first: Slot, bytesMax: number): { votes: Vote[]; complete: boolean } {
    const votes: Vote[] = [];
    let bytes = 0;
    for (let slot = first; slot <= this.last; slot = slotAfter(slot)) {
      const vote = this.votes.get(slot);
      if (vote === undefined) continue;
      const size = sizeOf(vote.value);
      if (votes.length > 0 && bytes + size > bytesMax) return { votes, complete: false };
      bytes += size;
      votes.push(vote);
    }
    return { votes, complete: true };
  }
}

/**
 * Copies a value's bytes out of larger shared buffers where needed, so that it retains little more memory than `sizeOf`
 * reports.
 */
function unpooledValue(value: Value): Value {
  if (value.type === 'packed') return { ...value, bytes: unpooled(value.bytes) };
  if (value.type === 'due') return { ...value, commands: value.commands.map((command) => unpooled(command)) };
  if (value.type !== 'commands') return value;
  // At a follower, all commands are slices of the network frame in which they arrived and nearly fill it, so they need
  // no copy.
  const buffer = value.commands.find((command) => command.type === 'execute')?.body.buffer;
  const isOneBuffer = value.commands.every((command) => command.type !== 'execute' || command.body.buffer === buffer);
  const keptBytes = isOneBuffer ? sizeOf(value) : undefined;
  const commands = value.commands.map((command) =>
    command.type === 'execute' ? { ...command, body: unpooled(command.body, keptBytes) } : command,
  );
  return { ...value, commands };
}

/** Returns one page of the values of the executed slots from `first` through `chosen`, for sending to a peer. */
export function chosenValues(log: Log, first: Slot, chosen: Slot, bytesMax: number): Value[] {
  const votes = log.from(first, bytesMax).votes.filter(({ slot }) => slot <= chosen);
  const last = votes.at(-1);
  // The values are sent without slot numbers and the receiver numbers them consecutively, so a gap would shift values
  // into the wrong slots.
  assert(
    last === undefined || last.slot === first + votes.length - 1,
    () => `the log must have no gaps between slot ${first} and the last chosen slot, ${chosen}`,
  );
  return votes.map(({ value }) => value);
}

/** `sizeOf` charges a membership extra bytes only for learners beyond this number. */
const FEW_LEARNERS = 8;

/** Estimates the encoded size of a value in bytes. */
export function sizeOf(value: Value): number {
  let bytes = 64;
  if (value.type === 'packed') bytes += value.bytes.length;
  if (value.type === 'membership') bytes += 64 * Math.max(0, value.membership.learners.length - FEW_LEARNERS);
  if (value.type === 'due') for (const command of value.commands) bytes += command.length;
  if (value.type !== 'commands') return bytes;
  for (const command of value.commands) bytes += commandBytes(command);
  return bytes;
}

export function sizeOfVotes(votes: readonly Vote[]): number {
  return votes.reduce((sum, { value }) => sum + sizeOf(value), 0);
}

/** Estimates the encoded size of a command in bytes. */
export function commandBytes(command: Command): number {
  return 64 + (command.type === 'execute' ? command.body.length : 0);
}
