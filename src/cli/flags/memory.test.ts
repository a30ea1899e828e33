import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsageError } from '../command.ts';
import { parseMemory } from './memory.ts';

const MIB = 2 ** 20;

function parse(given: string | undefined, availableMib: number): [mib: number, warnings: string] {
  const warnings: string[] = [];
  const bytes = parseMemory(given, '--memory', { warn: (line) => warnings.push(line) }, availableMib * MIB);
  return [bytes / MIB, warnings.join()];
}

test("the default of --memory follows a container's limit", () => {
  assert.deepEqual(parse(undefined, 64_000), [2_048, '']);
  assert.deepEqual(parse(undefined, 1_024), [768, '']);
  assert.deepEqual(parse(undefined, 300), [256, '']);
  assert.match(parse(undefined, 128)[1], /may use 256MiB .* has 128MiB.*give it more memory/);
});

test('--memory takes a size, and warns if the container has less', () => {
  assert.deepEqual(parse('4GiB', 64_000), [4_096, '']);
  assert.match(parse('4GiB', 1_024)[1], /may use 4096MiB .* has 1024MiB.*lower --memory/);
});

test('--memory rejects a value that is too small or not a size', () => {
  for (const [given, message] of [
    ['100MiB', /--memory .* got '100MiB'; the minimum is 256MiB/],
    ['512', /the minimum is 256MiB/],
    ['1G', /ambiguous/],
    ['lots', /--memory must be a size/],
  ] as const) {
    assert.throws(
      () => parse(given, 64_000),
      (error) => error instanceof UsageError && message.test(error.message),
    );
  }
});
