import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkLab } from './check-lab.ts';
import { LABS } from './labs/index.ts';

for (const lab of LABS) {
  test(`a teacher's lab may keep all fields and tests of ${lab.name}`, () => {
    const extended = { ...lab, name: 'extended' };
    assert.equal(checkLab(extended, 'extended.ts'), extended);
  });
}
