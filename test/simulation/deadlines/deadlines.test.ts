import { test } from 'node:test';
import { assertDeadlinesHold } from './scenario.ts';

const SEEDS = 4;

test(`no key with a deadline expires early, never expires, or expires apart from its index rows, in ${SEEDS} seeds`, () =>
  assertDeadlinesHold(SEEDS));
