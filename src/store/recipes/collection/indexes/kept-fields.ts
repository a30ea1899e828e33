/**
 * Protects the indexed fields that an update has left alone. During a deploy, an old schema may read a new member of an
 * enum as its fallback. The stored value must then stay, and the index must go on using it.
 *
 * If the function adds an element to an indexed array, and the schema changes that element, the array is not kept: the
 * schema's output is stored for all of it.
 */
import type { EncodedValue } from '../entry-codec.ts';
import { asJson, equalsJson } from '../json-parts.ts';
import { type FieldProblem, fieldOf } from './layout.ts';

/** Whether an update stores a field as it was, because its function has not changed it. */
export function isKept({ json, update }: EncodedValue, { field }: FieldProblem): boolean {
  const isSameIn = (a: unknown, b: unknown): boolean => equalsJson(fieldOf(a, field), fieldOf(b, field));
  return update !== undefined && isSameIn(update.stored, json) && isSameIn(update.seen, update.returned());
}

/** Whether the schema changed a field, or the elements that it has kept, already before the update. */
export function predatesUpdate(value: EncodedValue, problem: FieldProblem): boolean {
  const { update } = value;
  if (update === undefined || problem.type !== 'changedBySchema') return false;
  const elementsOf = (whole: unknown): unknown[] => [fieldOf(whole, problem.field)].flat();
  const [stored, seen, returned] = [elementsOf(update.stored), elementsOf(update.seen), elementsOf(update.returned())];
  const [json, output] = [elementsOf(value.json), elementsOf(asJson(value.output))];
  if (isKept(value, problem)) return equalsJson(seen, output) || !equalsJson(stored, seen);
  const isOldElement = (at: number): boolean => stored.includes(json[at]) && returned[at] === output[at];
  return json.length === output.length && json.every((element, at) => element === output[at] || isOldElement(at));
}
