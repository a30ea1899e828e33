import type { Spec, World } from '../../kernel/spec.ts';
import { Coordinator, Worker } from './map-reduce.ts';

/** Counts words sequentially. A word is compared in lower case and NFC, without the characters that are not displayed. */
function countWords(text: string): Map<string, number> {
  const visible = text
    .replace(/[\u00ad\u2060\p{Variation_Selector}]/gu, '')
    .toLowerCase()
    .normalize('NFC');
  const words = visible.match(/[\p{L}\p{N}](?:\p{Join_Control}*[\p{L}\p{N}\p{M}])*/gu) ?? [];
  return new Map([...Map.groupBy(words, (word) => word)].map(([word, { length }]) => [word, length]));
}

function counted(world: World): boolean {
  return world.all(Coordinator).some(([, { total }]) => total !== null);
}

export const spec: Spec = {
  invariants: {
    /** The output is that of a sequential execution without faults (section 3.3). */
    eachWordCountsOnce: (world) => {
      const coordinator = world.all(Coordinator)[0]?.[1];
      if (coordinator === undefined || coordinator.total === null) return null;
      const { files, total } = coordinator;
      const expected = countWords(files.map(({ text }) => text).join('\n'));
      const wrong = [...expected.keys(), ...total.keys()].find((word) => total.get(word) !== expected.get(word));
      if (wrong === undefined) return null;
      return `the count of '${wrong}' is ${total.get(wrong) ?? 0}, and should be ${expected.get(wrong) ?? 0}`;
    },
  },
  goals: {
    counted,
    countedAfterLosingMapOutput: (world) =>
      counted(world) && world.all(Coordinator).some(([, each]) => each.hasLostMapOutput),
    taskRunsTwice: (world) => {
      const tasks = world.all(Worker).flatMap(([, { made }]) => [...made.keys()]);
      return new Set(tasks).size < tasks.length;
    },
  },
  eventually: { jobCompletes: counted },
};
