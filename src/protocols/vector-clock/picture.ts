import type { Drawing } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { downRow, errors, type TableCell, type TableRow, table } from '../picture-table.ts';
import { Clock } from './vector-clock.ts';

/** Draws each process's vector as a row. */
export function picture(world: World): Drawing {
  const clocks = new Map(world.all(Clock));
  const names = [...new Set([...clocks].flatMap(([at, { others }]) => [at, ...others]))].sort();
  const problems: string[] = [];
  const rows = names.map((name): TableRow => {
    const clock = clocks.get(name);
    if (clock === undefined) return downRow(name);
    const cells = names.map((owner): TableCell => {
      const count = clock.time.get(owner) ?? 0;
      const text = String(count);
      if (clock.happened.some(({ time }) => (time.get(owner) ?? 0) > count)) {
        problems.push(`${name} has forgotten an event of ${owner}.`);
        return { text, color: 'red', fill: 'solid' };
      }
      if (owner === name) return { text, color: 'blue', fill: 'solid' };
      return count === 0 ? { text, color: 'quiet' } : { text, color: 'blue', fill: 'light' };
    });
    return { name, note: 'knows of', cells };
  });
  return table('events of', names, rows, [
    ...errors(problems),
    { text: "Each row is a process's vector. The solid box counts its own events." },
  ]);
}
