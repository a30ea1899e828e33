import { isRecord } from '../../kernel/is-object.ts';

/** Appends a field name to a path, as in `program[1].reported`. */
export function fieldPath(parent: string, name: string): string {
  if (!/^\w+$/.test(name)) return `${parent}[${JSON.stringify(name)}]`;
  return parent === '' ? name : `${parent}.${name}`;
}

/** Drops the top-level `$schema` field, which only editors use. */
export function withoutSchema(value: unknown): unknown {
  return isRecord(value) ? Object.fromEntries(Object.entries(value).filter(([name]) => name !== '$schema')) : value;
}
