// Runs our Level database under abstract-level's suite, each in a place of its own.
import suite from 'abstract-level/test/index.js';
import test from 'tape';
import { open } from '../../src/exports/coterie.ts';
import { CoterieLevel } from '../../src/store/adapters/abstract-level.ts';

const store = await open(':memory:');
let made = 0;
const factory = (options) => {
  made += 1;
  return new CoterieLevel(store, { ...options, prefix: `${made}/` });
};
suite({ test, factory });
test.onFinish(() => store.close());
