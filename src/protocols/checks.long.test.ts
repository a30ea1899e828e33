import assert from 'node:assert/strict';
import { test } from 'node:test';
import { furtherChecksOf } from '../cli/modules/checkable.ts';
import { COURSE } from './course.ts';
import { checked } from './entry.suite.ts';

for (const name of COURSE.flatMap(({ protocols }) => protocols)) {
  for (const subject of await furtherChecksOf(name)) {
    test(`${subject} holds, and reaches its goals`, async () => {
      const { violations, goals } = await checked(subject);
      assert.deepEqual(violations, []);
      assert.ok(!Object.values(goals).includes(null), 'a goal is not reached');
    });
  }
}
