import assert from 'node:assert/strict';
import { test } from 'node:test';
import { coterie } from './project.ts';

for (const [line, expected] of [
  ['check examples/request-reply/at-most-once.ts', 0],
  ['check examples/lock/lock.ts', 0],
  ['check examples/lock/naive.ts', 1],
  ['check examples/lock/busy.ts --states 2000', 3],
  ['sim examples/lock-service.ts --seeds 5', 0],
  ['sim examples/forgetful-lock.ts', 1],
  ['sim scenarios/year-of-a-cluster.jsonc --groups 4 --days 30', 0],
] as const) {
  test(`coterie ${line} ends as in version 0.1`, async () => {
    const { code, output } = await coterie(...line.split(' '));
    assert.equal(code, expected, output);
    assert.match(output, expected === 1 ? /violate/i : /hold|not everything/);
  });
}
