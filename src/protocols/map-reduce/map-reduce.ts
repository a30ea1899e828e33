/**
 * "MapReduce: Simplified Data Processing on Large Clusters" (Dean and Ghemawat, 2004).
 *   1. The coordinator (the paper's master) assigns a map task for each file. A worker keeps the output, in R parts.
 *   2. When all are complete it assigns R reduce tasks. A reducer fetches its part from every mapper.
 * An idle worker gets a task that is still in progress elsewhere. Such backup tasks cover both slow and failed workers,
 * and only the first result counts. A completed map task runs again if its output is lost with its worker. If the
 * coordinator crashes, the job is aborted and the client must submit it again.
 */

import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { Process } from '../../kernel/process.ts';
import type { TextFile } from '../entry.ts';
import { type Counts, countWords, partOf, sumOf } from './word-count.ts';

type Message =
  | { readonly type: 'count'; readonly files: readonly TextFile[] }
  | { readonly type: 'work?' }
  | { readonly type: 'map'; readonly task: number; readonly text: string; readonly parts: number }
  | { readonly type: 'mapped'; readonly task: number }
  | { readonly type: 'reduce'; readonly task: number; readonly mappers: ReadonlyMap<number, Address> }
  | { readonly type: 'fetch'; readonly map: number; readonly part: number }
  | { readonly type: 'part'; readonly map: number; readonly part: number; readonly counts: Counts }
  | { readonly type: 'reduced'; readonly task: number; readonly counts: Counts }
  /** A reducer could not fetch the output of these map tasks. */
  | { readonly type: 'lost'; readonly maps: readonly number[] };

const ASK_EVERY_MS = 100;

/** Runs one job. */
export class Coordinator extends Process<Message, never, never, Counts> {
  files: readonly TextFile[] = [];
  /** The worker that holds the output of each completed map task. */
  mappers: Map<number, Address> = new Map();
  /** The output of each completed reduce task. */
  results: Map<number, Counts> = new Map();
  /** Tasks are assigned round-robin, starting after this one. */
  lastAssigned = -1;
  hasLostMapOutput = false;
  total: Counts | null = null;
  /** The paper's R, the number of reduce tasks. */
  readonly parts: number;

  constructor(parts: number) {
    super();
    if (!Number.isInteger(parts) || parts < 1) {
      throw new RangeError(`the number of reduce tasks must be a positive integer: got ${parts}`);
    }
    this.parts = parts;
  }

  override onMessage(from: Address, message: Message): void {
    if (this.files.length === 0) {
      if (message.type === 'count') this.files = message.files;
      return;
    }
    switch (message.type) {
      case 'work?':
        break;
      case 'mapped':
        this.mappers.set(message.task, from);
        break;
      case 'lost':
        for (const map of message.maps) this.mappers.delete(map);
        this.hasLostMapOutput = true;
        break;
      case 'reduced':
        this.finish(message.task, message.counts);
        break;
      default:
        return;
    }
    this.assignTask(from);
  }

  protected finish(task: number, counts: Counts): void {
    if (this.results.has(task)) return;
    this.results.set(task, counts);
    if (this.results.size < this.parts) return;
    // The most frequent words come first.
    this.total = new Map([...sumOf([...this.results.values()])].sort(([, a], [, b]) => b - a));
    this.output(this.total);
  }

  private assignTask(worker: Address): void {
    if (this.total !== null) return;
    const { files, mappers, parts } = this;
    const maps = [...files.keys()].filter((task) => !mappers.has(task));
    if (maps.length > 0) {
      const task = this.nextOf(maps);
      const file = files[task];
      assert(file !== undefined, `map task ${task} has no file`);
      this.send(worker, { type: 'map', task, text: file.text, parts });
    } else {
      const reduces = Array.from({ length: parts }, (_, task) => task).filter((task) => !this.results.has(task));
      this.send(worker, { type: 'reduce', task: this.nextOf(reduces), mappers: new Map(mappers) });
    }
  }

  private nextOf(tasks: readonly number[]): number {
    const next = tasks.find((task) => task > this.lastAssigned) ?? tasks[0];
    assert(next !== undefined, 'an unfinished job has an unfinished task');
    this.lastAssigned = next;
    return next;
  }
}

interface ReduceTask {
  readonly task: number;
  /** Map tasks whose output has not arrived yet. */
  readonly missing: Set<number>;
  counts: Counts;
}

export class Worker extends Process<Message, 'ask'> {
  /** The output of this worker's map tasks. A crash loses it. @internal */
  made: Map<number, readonly Counts[]> = new Map();
  /** @internal */
  reducing: ReduceTask | null = null;
  /** @internal */
  readonly coordinator: Address;

  constructor(coordinator: Address) {
    super();
    this.coordinator = coordinator;
  }

  override onStart(): void {
    this.report({ type: 'work?' });
  }

  override onTimer(): void {
    this.report(this.reducing === null ? { type: 'work?' } : { type: 'lost', maps: [...this.reducing.missing] });
    this.reducing = null;
  }

  override onMessage(from: Address, message: Message): void {
    switch (message.type) {
      case 'map':
        this.map(message.task, message.text, message.parts);
        break;
      case 'reduce':
        this.reducing = { task: message.task, missing: new Set(message.mappers.keys()), counts: new Map() };
        for (const [map, mapper] of message.mappers) this.send(mapper, { type: 'fetch', map, part: message.task });
        this.setTimer('ask', ASK_EVERY_MS, 2 * ASK_EVERY_MS);
        break;
      case 'fetch': {
        const { map, part } = message;
        const counts = this.made.get(map)?.[part];
        if (counts !== undefined) this.send(from, { type: 'part', map, part, counts });
        break;
      }
      case 'part':
        this.onPart(message.map, message.part, message.counts);
        break;
      default:
        break;
    }
  }

  private map(task: number, text: string, parts: number): void {
    const words = [...countWords(text)];
    const output = Array.from({ length: parts }, (_, part) => words.filter(([word]) => partOf(word, parts) === part));
    this.made.set(
      task,
      output.map((part) => new Map(part)),
    );
    this.report({ type: 'mapped', task });
  }

  private onPart(map: number, part: number, counts: Counts): void {
    const { reducing } = this;
    if (reducing === null || reducing.task !== part || !reducing.missing.has(map)) return;
    reducing.missing.delete(map);
    reducing.counts = sumOf([reducing.counts, counts]);
    if (reducing.missing.size > 0) return;
    this.reducing = null;
    this.report({ type: 'reduced', task: part, counts: reducing.counts });
  }

  /** Every report also asks for the next task. */
  private report(message: Message): void {
    this.send(this.coordinator, message);
    this.setTimer('ask', ASK_EVERY_MS, 2 * ASK_EVERY_MS);
  }
}
