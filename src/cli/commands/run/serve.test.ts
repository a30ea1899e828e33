import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const CLUSTER = 'a=127.0.0.1:2380';

test('--join overrides --cluster from the environment, but conflicts with --cluster on the command line', async () => {
  // A malformed address stops the command at the check that follows, before it dials anything.
  const fromSettings = await runRecorded(['serve', '--join', 'no:port'], { env: { COTERIE_CLUSTER: CLUSTER } });
  assert.match(fromSettings.stderr, /--join must be/);
  const typed = await runRecorded(['serve', '--cluster', CLUSTER], { env: { COTERIE_JOIN: 'no:port' } });
  assert.match(typed.stderr, /--join cannot be combined with --cluster/);
});

test('--leader-domain must name one domain', async () => {
  for (const domain of ['east,west', 'east/', ' east']) {
    const { stderr } = await runRecorded(['serve', '--join', 'no:port', '--leader-domain', domain]);
    assert.match(stderr, /--leader-domain must be the name of one domain/);
  }
});
