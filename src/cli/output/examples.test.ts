import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pretendWindows } from '../../runtimes/host/windows.fixture.ts';
import { adaptExamples } from './examples.ts';

test('on Windows, examples use what both PowerShell and cmd.exe know, and prose stays', (t) => {
  pretendWindows(t);
  for (const [written, shown] of [
    ['  $0 put a b && $0 get a', '  $0 put a b\n  $0 get a'],
    ['  $0 user add ann < password.txt', '  type password.txt | $0 user add ann'],
    ["  $0 lock a,b -- run 'two words'", '  $0 lock "a,b" "--" run "two words"'],
    ["See '$0 protocols' first", "See '$0 protocols' first"],
  ])
    assert.equal(adaptExamples(written), shown);
});
