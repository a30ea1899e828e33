import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { close, listen } from '../../../test/support/ports.ts';
import { reserveEndpoints } from './reserve-endpoints.ts';

const EPHEMERAL_PORT_MIN = 32_768;
const portsOf = ({ endpoints }) => [...endpoints.values()].map(({ port }) => port);

test('two runs get distinct ports outside the ephemeral range', async () => {
  using first = await reserveEndpoints(['a', 'b', 'c']);
  using second = await reserveEndpoints(['a', 'b']);
  const ports = [...portsOf(first), ...portsOf(second)];
  assert.equal(new Set(ports).size, 5);
  assert.deepEqual(
    ports.filter((port) => port >= EPHEMERAL_PORT_MIN),
    [],
  );
});

test('a port on which another program listens is skipped', async (t) => {
  const other = createServer();
  let taken = 0;
  {
    using earlier = await reserveEndpoints(['a']);
    taken = await listen(other, portsOf(earlier)[0]);
    t.after(() => close(other));
  }
  using later = await reserveEndpoints(['a']);
  assert.notEqual(portsOf(later)[0], taken);
});
