/**
 * Process states stored in a trace, for runs whose code is not available where the trace is read. Each step stores only
 * the parts of the state that it changed.
 */
import { address, type NodeId, nodeOf, processOf } from '../address.ts';
import { equalInOrder } from '../data/equal.ts';
import { kindOf } from '../data/plain.ts';
import { type Message, type NodeDefinition, Process } from '../process.ts';
import { OwnStorage } from '../storage/own-storage.ts';
import type { StateUpdate, Trace } from './trace.ts';

type Path = StateUpdate[0];
type Fields = Readonly<Record<string, unknown>>;

/** The timer of a step whose cause was not recorded, as when a simulated Node program sends a request. */
export const UNKNOWN_CAUSE = '';

/** Stands in for a process during a replay. It has no code, and takes its fields from the trace. */
export class RecordedProcess extends Process<Message> {
  override onMessage(): void {}
}

/** Returns definitions with which `Replay` shows the states that a trace has recorded, and executes nothing. */
export function recordedNodes({ steps }: Trace): ReadonlyMap<NodeId, NodeDefinition> {
  const names = new Map<NodeId, Set<string>>();
  const children = new Set<string>();
  for (const step of steps) {
    if ('node' in step && !names.has(step.node)) names.set(step.node, new Set());
    if ('birth' in step) children.add(address(step.node, step.birth.name));
    if ('process' in step && !children.has(step.process)) names.get(nodeOf(step.process))?.add(processOf(step.process));
  }
  // A node without a process would count as down.
  for (const processes of names.values()) if (processes.size === 0) processes.add('');
  const spawn = (): RecordedProcess => new RecordedProcess();
  const definitionOf = (processes: ReadonlySet<string>): NodeDefinition =>
    Object.assign(() => new Map(Array.from(processes, (name) => [name, spawn()])), children.size > 0 && { spawn });
  return new Map(Array.from(names, ([node, processes]) => [node, definitionOf(processes)]));
}

/** Returns a deep copy that a trace can hold: instances become plain objects, and storages are left out. */
export function snapshotOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(snapshotOf);
  if (value instanceof Set) return new Set(Array.from(value, snapshotOf));
  if (value instanceof Map) return new Map(Array.from(value, ([key, part]) => [snapshotOf(key), snapshotOf(part)]));
  if (kindOf(value) === 'bytes') return new Uint8Array(value as Uint8Array);
  const fields = Object.entries(value).filter(
    ([, part]) => !(part instanceof OwnStorage || typeof part === 'function'),
  );
  return Object.fromEntries(fields.map(([name, part]) => [name, snapshotOf(part)]));
}

/** Returns the updates that turn one snapshot into another. They keep the order of keys, which a program may observe. */
export function updatesBetween(before: unknown, after: unknown, path: Path = []): StateUpdate[] {
  if (equalInOrder(before, after)) return [];
  if (Array.isArray(before) && Array.isArray(after) && after.length >= before.length) {
    return after.flatMap((item, index): StateUpdate[] =>
      index < before.length ? updatesBetween(before[index], item, [...path, index]) : [[[...path, index], item]],
    );
  }
  if (!isFields(before) || !isFields(after)) return [[path, after]];
  const common = Object.keys(before).filter((name) => Object.hasOwn(after, name));
  // A key that is set again goes to the end. So each key from the first that is out of order is removed, and set again.
  const moved = path.length === 0 ? -1 : Object.keys(after).findIndex((name, index) => name !== common[index]);
  const kept = new Set(moved === -1 ? common : common.slice(0, moved));
  const removed = Object.keys(before).filter((name) => !kept.has(name));
  return [
    ...removed.map((name): StateUpdate => [[...path, name]]),
    ...Object.entries(after).flatMap(([name, part]): StateUpdate[] =>
      kept.has(name) ? updatesBetween(before[name], part, [...path, name]) : [[[...path, name], part]],
    ),
  ];
}

/** Applies a step's updates. Nested values are replaced and never modified, because the trace shares them. */
export function applyUpdates(process: RecordedProcess, updates: readonly StateUpdate[]): void {
  for (const update of updates) applyAt(process, update, 0);
}

function applyAt(target: object, update: StateUpdate, depth: number): void {
  const [path] = update;
  const key = path[depth] ?? '';
  const isItem = typeof key === 'number' && Array.isArray(target) && key <= target.length;
  if (Array.isArray(target) && !isItem) throw misfit(path);
  let [, value] = update;
  if (depth < path.length - 1) {
    const part: unknown = Object.hasOwn(target, key) ? Reflect.get(target, key) : undefined;
    if (!Array.isArray(part) && !isFields(part)) throw misfit(path);
    const copy = Array.isArray(part) ? [...part] : { ...part };
    applyAt(copy, update, depth + 1);
    value = copy;
  } else if (update.length === 1) {
    Reflect.deleteProperty(target, key);
    return;
  }
  Object.defineProperty(target, key, { value, enumerable: true, writable: true, configurable: true });
}

function misfit(path: Path): Error {
  return new Error(
    `the trace is damaged: a step updates ${JSON.stringify(path)}, which the recorded state does not have`,
  );
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && kindOf(value) === 'object';
}
