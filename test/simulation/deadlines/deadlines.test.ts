import { test } from 'node:test';
import { assertDeadlinesHold } from './scenario.ts';

const SEEDS = 4;

test(`no key with a deadline ends early, stays for ever or ends apart from its index rows, in ${SEEDS} seeds`, () =>
  assertDeadlinesHold(SEEDS));
