/** All of Better Auth's own suites for adapters. */
import {
  authFlowTestSuite,
  caseInsensitiveTestSuite,
  joinsTestSuite,
  normalTestSuite,
  numberIdTestSuite,
  testAdapter,
  transactionsTestSuite,
  uuidTestSuite,
} from '@better-auth/test-utils/adapter';
import { startBackend } from '../backend.js';
import { coterieAdapter } from '../examples/better-auth/adapter.ts';

const { store } = await startBackend();

const { execute } = await testAdapter({
  adapter: () => coterieAdapter(store),
  // The adapter builds its indexes itself.
  runMigrations() {},
  tests: [
    normalTestSuite(),
    transactionsTestSuite(),
    authFlowTestSuite(),
    caseInsensitiveTestSuite(),
    numberIdTestSuite(),
    joinsTestSuite(),
    uuidTestSuite(),
  ],
});
execute();
