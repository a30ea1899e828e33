import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, Random, type TraceStep } from '../../exports/kernel.ts';
import { type Timeline, timelineOf } from '../views/timeline.ts';
import { drawMap } from './map.ts';
import { shortRun } from './run.fixture.ts';

test('the map shows the last delivery, in-flight messages, crashed nodes and partitions', (t) => {
  const timeline = shortRun();
  const roles = new Map([['a', 'leader']]);
  const maps = [10, 13, timeline.count].map((at) => drawMap({ timeline, at, roles }));
  t.assert.fileSnapshot(maps.join('\n'), 'src/studio/diagram/map.txt', { serializers: [String] });
});

/** Lets each node send to some others what never arrives. */
function crowd(count: number, seed: number): Timeline {
  const random = new Random(seed);
  const nodes = Array.from({ length: count }, (_, index) => address(`node${index}`));
  const steps = nodes.map((process, at): TraceStep => {
    const others = Array.from({ length: 1 + random.integer(3) }, () => {
      return address(`node${(at + 1 + random.integer(count - 1)) % count}`);
    });
    const type = ['vote', 'appendEntries', 'heartbeat'][random.integer(3)] ?? '';
    const effects = others.map((to) => ({ type: 'send', to, message: { type }, early: false }) as const);
    return { at, process, event: { type: 'start' }, choices: [], effects };
  });
  return timelineOf({ header: { format: 'coterie-trace', version: 1, origin: 'sim', subject: 'a crowd' }, steps });
}

const PILL = /<rect x="([^"]+)" y="([^"]+)" width="([^"]+)" height="([^"]+)"[^>]*\/><text/g;

test('from two nodes to ten, no name covers another', () => {
  for (let count = 2; count <= 10; count += 1) {
    for (let seed = 0; seed < 20; seed += 1) {
      const map = drawMap({ timeline: crowd(count, seed), at: count });
      const boxes = [...map.matchAll(PILL)].map((found) => found.slice(1).map(Number));
      assert.ok(boxes.length > count, `${count} nodes and a message have names`);
      for (const [index, [x = 0, y = 0, width = 0, height = 0]] of boxes.entries()) {
        for (const [left = 0, top = 0, otherWidth = 0, otherHeight = 0] of boxes.slice(index + 1)) {
          const isApart = x + width <= left || left + otherWidth <= x || y + height <= top || top + otherHeight <= y;
          assert.ok(isApart, `names of ${count} nodes touch, seed ${seed}`);
        }
      }
    }
  }
});
