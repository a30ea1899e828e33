// Runs our store for Keyv under Keyv's own suite. One of its tests gives two namespaces one adapter, which ours refuses.
import { after } from 'node:test';
import { connect } from '../../src/exports/coterie.ts';
import { KeyvCoterie } from '../../src/store/adapters/keyv.ts';
import { keyvSuite } from './keyv-suite.js';

const store = connect(process.env.ENDPOINT);
after(() => store.close());
keyvSuite(() => new KeyvCoterie(store, { prefix: 'ours/' }));
