import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { everyNth } from '../support/seeds.ts';
import { lacksPackages } from './project.ts';

const PROGRAM = join(import.meta.dirname, 'fake-timers.js');

describe('a store responds under fake timers, and its jobs, crons and leases follow the fake clock', {
  skip: lacksPackages,
}, () => {
  for (const library of ['sinon', 'node:test']) {
    for (const moment of everyNth(2, ['before import', 'before open', 'after open'])) {
      it(`a store works with the fake timers of ${library}, installed ${moment}`, () => {
        const options = { encoding: 'utf8', timeout: 120_000 } as const;
        const { stdout, stderr } = spawnSync(process.execPath, [PROGRAM, library, moment], options);
        assert.deepEqual({ stdout, stderr }, { stdout: 'passed\n', stderr: '' });
      });
    }
  }
});
