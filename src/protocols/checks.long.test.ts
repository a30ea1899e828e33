import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../test/seeds.ts';
import { furtherChecksOf } from '../cli/modules/checkable.ts';
import { COURSE } from './course.ts';
import { checked } from './entry.suite.ts';

// Outside the hunt, the first and last check stand for their unit. Each entry's own tests run its default check.
for (const { protocols } of COURSE) {
  const subjects = (await Promise.all(protocols.map((name) => furtherChecksOf(name)))).flat();
  if (subjects.length === 0) continue;
  for (const subject of sample(subjects, (_, index) => index === 0 || index === subjects.length - 1)) {
    test(`${subject} holds, and reaches its goals`, async () => {
      const { violations, goals } = await checked(subject);
      assert.deepEqual(violations, []);
      assert.ok(!Object.values(goals).includes(null), 'a goal is not reached');
    });
  }
}
