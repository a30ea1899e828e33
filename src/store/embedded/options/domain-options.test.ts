import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';

test('open() rejects a domain option that is not a single name', async () => {
  for (const option of ['domain', 'leaderDomain']) {
    const message = new RegExp(`^${option} must be the name of one domain`);
    for (const value of [['east'], null])
      await assert.rejects(open(':memory:', { [option]: value }), {
        code: 'invalidArgument',
        message: /must be a string/,
      });
    for (const value of ['', 'east/', 'east,west'])
      await assert.rejects(open(':memory:', { [option]: value }), { code: 'invalidArgument', message });
  }
});
