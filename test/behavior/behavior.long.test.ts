// Guard: every round of CI includes this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LAST_RELEASE, OLDER_RELEASE, testPrograms } from './compare.ts';
import { DIFFERENCES } from './differences.ts';
import { PROGRAMS } from './programs.ts';

testPrograms(LAST_RELEASE);

test('each intended difference names a program and releases that are compared', () => {
  const compared = [OLDER_RELEASE.version, LAST_RELEASE.version];
  for (const { program, versions } of DIFFERENCES)
    assert(program in PROGRAMS && versions.every((each) => compared.includes(each)), `${program}: ${versions}`);
});
