import { test } from 'node:test';
import { assertDeadlinesHold } from './scenario.ts';

const SEEDS = 4;

test(`every key with a deadline expires, never early, and together with its index rows, in ${SEEDS} seeds`, () =>
  assertDeadlinesHold(SEEDS));
