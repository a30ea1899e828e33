import { storeInNamespace } from './namespace.fixture.ts';
import { open } from './open.ts';
import { storeSuite } from './store.suite.ts';

storeSuite(
  'a namespace of a store in memory',
  storeInNamespace(async () => {
    const store = await open(':memory:');
    return { store, tearDown: () => store.close() };
  }),
);
