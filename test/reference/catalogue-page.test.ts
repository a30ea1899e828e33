import { join } from 'node:path';
import { test } from 'node:test';
import { cataloguePage } from '../../scripts/pages/catalogue-entries.ts';
import { ROOT } from '../support/paths.ts';

const PAGE = 'docs/lab/catalogue-entries.md';

test(`${PAGE} matches the entries (regenerate it with 'npm run api')`, async (t) => {
  t.assert.fileSnapshot(await cataloguePage(), join(ROOT, PAGE), { serializers: [String] });
});
