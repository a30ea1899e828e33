import assert from 'node:assert/strict';
import { Server } from 'node:net';
import { test } from 'node:test';
import { parseListenAddress } from './listen-address.ts';

for (const [code, host] of [
  [null, '::'],
  ['EAFNOSUPPORT', '0.0.0.0'],
  ['EADDRNOTAVAIL', '0.0.0.0'],
  ['EMFILE', '::'],
])
  test(`[::] becomes ${host} if opening an IPv6 socket gives ${code ?? 'no error'}, and other addresses are unchanged`, async (t) => {
    t.mock.method(Server.prototype, 'listen', function () {
      const event = code === null ? ['listening'] : ['error', Object.assign(new Error(code), { code })];
      queueMicrotask(() => this.emit(...event));
      return this;
    });
    assert.deepEqual(await parseListenAddress('[::]:1', '--client'), { host, port: 1 });
    assert.equal((await parseListenAddress('[::1]:1', '--client')).host, '::1');
    assert.equal((await parseListenAddress('0.0.0.0:1', '--client')).host, '0.0.0.0');
  });
