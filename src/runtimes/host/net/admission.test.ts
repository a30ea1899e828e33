// Needs its own process: refusals are counted for the whole process.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { Admission } from './admission.ts';
import { refusalCounts } from './refusals.ts';

function dial(admission: Admission, from: string): Socket {
  const socket = Object.defineProperty(new Socket(), 'remoteAddress', { value: from });
  admission.admit(socket, 'clients');
  return socket;
}

test('a connection over the limit is closed and counted, until another one closes', async () => {
  const admission = new Admission(1);
  const first = dial(admission, 'a');
  assert(dial(admission, 'a').destroyed);
  assert.deepEqual(refusalCounts(), [{ door: 'clients', reason: 'tooManyConnections', count: 1 }]);
  await once(first.destroy(), 'close');
  assert(!dial(admission, 'a').destroyed);
  assert(dial(admission, 'a').destroyed);
});

test('one host that fills the connection limit does not lock out other hosts', () => {
  const admission = new Admission(3);
  const sockets = ['a', 'a', 'a', 'b', 'a'].map((from) => dial(admission, from));
  assert.deepEqual(
    sockets.map(({ destroyed }) => destroyed),
    [false, false, true, false, true],
  );
});
