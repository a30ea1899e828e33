// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore } from '../../../../runtimes/check/explore.ts';
import { assertHolds, queueModel } from './model.fixture.ts';
import { LARGE, MISTAKES, type Mistake, SCENARIOS } from './scenarios.fixture.ts';

for (const [name, scenario] of Object.entries(SCENARIOS).filter(([each]) => !LARGE.includes(each))) {
  test(`the queue's protocol holds for ${name}`, (t) => t.diagnostic(`${assertHolds(scenario)} states`));
}

for (const [mistake, [scenario, property]] of Object.entries(MISTAKES)) {
  test(`the model checker finds a violation if ${mistake}`, () => {
    const { violations } = explore(queueModel({ ...SCENARIOS[scenario], mistake: mistake as Mistake }));
    assert.partialDeepStrictEqual(violations, [{ property }]);
  });
}
