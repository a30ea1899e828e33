/**
 * Implements the kernel's `Runtime` and `Nursery` (which supports child processes) with a real clock, write-ahead log
 * and storage engine.
 */

import { randomBytes } from 'node:crypto';
import { type Address, address } from '../../kernel/address.ts';
import { encodeParts } from '../../kernel/data/encode.ts';
import { Slab } from '../../kernel/data/unpooled.ts';
import { diskWaitAsChoice } from '../../kernel/disk-waits.ts';
import type { Nursery, Resident, Runtime, Writing } from '../../kernel/node.ts';
import { type Message, step } from '../../kernel/process.ts';
import { Random } from '../../kernel/random.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { HeldStorage } from '../../kernel/storage/own-storage.ts';
import { PendingTimer, Timers } from '../../kernel/timers.ts';
import type { Alarm } from './alarm.ts';
import { detectDiskWait } from './disk-wait-detector.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Histogram } from './histogram.ts';
import type { HostOptions } from './host-options.ts';
import type { LazyEngine } from './lazy-engine.ts';
import type { FlightRecorder } from './recording/flight-recorder.ts';
import { monotonicNow } from './time.ts';
import type { Wal } from './wal/wal.ts';

/**
 * The components of a `Host` that carry out what its processes request, such as sending, logging and setting timers.
 */
export interface RuntimeParts {
  readonly options: HostOptions;
  readonly alarm: Alarm;
  readonly dispatcher: Dispatcher;
  /** Null for a node without a data directory. */
  readonly wal: Wal | null;
  readonly storage: LazyEngine;
  /** Null unless the node is being recorded. */
  readonly recorder: FlightRecorder | null;
  readonly flushDurations: Histogram;
  readonly send: (from: Address, to: Address, message: Message) => void;
  readonly onFailed: (error: Error) => void;
}

const TIME_ORIGIN_MS = performance.timeOrigin;

/** The node's clock, in milliseconds. It is monotonic, and close to Unix time. */
export function now(): number {
  return TIME_ORIGIN_MS + monotonicNow();
}

export function createRuntime(parts: RuntimeParts): Runtime<PendingTimer> {
  const { options, alarm, dispatcher, wal, recorder, send } = parts;
  const timers = new Timers(alarm, (armed) => {
    const { resident, timer } = armed;
    const event = { type: 'timer', timer } as const;
    if (!options.pacing?.hasOnlyTimeouts(resident.name)) return dispatcher.enqueue(resident, event, armed);
    options.pacing.onTimeoutDue();
    dispatcher.enqueuePaced('timeout', { resident, event, armed });
  });
  const random = new Random(randomBytes(16).toString('hex'));
  const choose = (count: number): number => {
    const choice = random.integer(count);
    recorder?.onChoice(choice);
    return choice;
  };
  const detectAndRecordDiskWait = (check: number): boolean => {
    const hasWaited = detectDiskWait(check);
    if (hasWaited) recorder?.onChoice(diskWaitAsChoice(check));
    return hasWaited;
  };
  // Steps run one at a time, so they share one context.
  const context = {
    self: address(options.node),
    now: 0,
    choose,
    detectDiskWait: wal === null ? undefined : detectAndRecordDiskWait,
  };
  return {
    handle: (resident, event) => {
      context.self = resident.address;
      context.now = Math.max(context.now, alarm.now());
      return recorder === null ? step(resident.process, event, context) : recorder.step(resident, event, context);
    },
    write: ({ name }, entry) => (wal === null ? 0 : writeToLog(wal, name, entry)),
    flush: (resident, done) => flushStorage(parts, resident, done),
    arm: (resident, key, setting, before) => {
      const { timer, maxMs } = setting;
      if (maxMs > 0 || !options.pacing?.continuesReads(timer))
        return timers.arm(resident, key, setting, before, context.now);
      if (before !== undefined) timers.disarm(before);
      const armed = new PendingTimer(timers, resident, key, timer);
      dispatcher.enqueuePaced('read', { resident, event: { type: 'timer', timer }, armed });
      return armed;
    },
    disarm: (armed) => timers.disarm(armed),
    send: (resident, to, message) => send(resident.address, to, message),
    output: (resident, output) => options.onOutput(resident.name, output),
  };
}

/**
 * Copies values into a slab of its own. Rows stay in memory until the next flush, so they must not pin unrelated pooled
 * buffers.
 */
class UnpooledStorage extends HeldStorage {
  readonly #slab = new Slab();

  override set(key: string, value: Uint8Array): void {
    super.set(key, this.#slab.keep(value));
  }
}

export function createSpawner({ options, storage, recorder }: RuntimeParts): Nursery<PendingTimer> {
  return {
    definition: options.definition,
    storage: (process, name) => {
      const durable = storage.storage(name);
      return new UnpooledStorage(address(options.node, process), recorder?.observe(process, name, durable) ?? durable);
    },
    storages: () => storage.storages(),
    erase: (name) => void storage.erase(name).catch(() => undefined), // a failed deletion is retried when the node next starts
    onSpawned: (resident, birth) => recorder?.onSpawned(now(), resident, birth),
    onRetired: (resident) => recorder?.onRetired(now(), resident),
  };
}

/** Returns the log position of the new record. */
function writeToLog(wal: Wal, process: string, entry: Writing): number {
  if (entry.type === 'persist') return wal.append(process, ...encodeParts(entry.record));
  return wal.checkpoint(
    process,
    entry.records.map((record) => encodeParts(record)),
  );
}

/** Flushes a process's storage in the background, and then delivers `done` to the process. */
function flushStorage(parts: RuntimeParts, resident: Resident<PendingTimer>, done: Message): void {
  const { name, storage, address: from } = resident;
  const { node } = parts.options;
  parts.recorder?.onNode({ at: now(), node, type: 'beginFlush', storage });
  const startMs = now();
  parts.storage.flush(storage).then(
    () => {
      parts.flushDurations.observe(now() - startMs);
      parts.recorder?.onNode({ at: now(), node, type: 'completeFlush', storage });
      parts.dispatcher.enqueue(resident, { type: 'message', from, message: done });
    },
    (error) =>
      parts.onFailed(new Error(`cannot flush the storage of "${name}": ${errorMessage(error)}`, { cause: error })),
  );
}
