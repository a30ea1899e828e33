import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../test/seeds.ts';
import { furtherChecksOf } from '../cli/modules/checkable.ts';
import { COURSE } from './course.ts';
import { checked } from './entry.suite.ts';

// Outside the hunt, the first entry stands for its unit. Each entry's own tests run its default check.
for (const name of COURSE.flatMap(({ protocols }) => sample(protocols, (_, index) => index === 0))) {
  for (const subject of await furtherChecksOf(name)) {
    test(`${subject} holds, and reaches its goals`, async () => {
      const { violations, goals } = await checked(subject);
      assert.deepEqual(violations, []);
      assert.ok(!Object.values(goals).includes(null), 'a goal is not reached');
    });
  }
}
