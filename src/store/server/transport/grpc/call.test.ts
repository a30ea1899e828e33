import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MethodTable } from '../call.ts';
import { HttpConnections } from '../http/connections.ts';
import { begin, callHeaders, GREETING, RawCaller } from './http2/raw-caller.fixture.ts';
import { GrpcServer } from './server.ts';

// After a DEADLINE_EXCEEDED that comes before its own deadline, etcd's Go client sends a write again.
for (const [header, timeoutMs] of Object.entries({ '20m': 20, '1999900u': 1_999.9, '5S': 5_000 })) {
  test(`a call with the timeout ${header} never expires early, even with a timer 2 ms early and a clock 1% fast`, async (t) => {
    t.mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
    const methods = new MethodTable();
    const calls = [];
    methods.register('/wait', (call) => calls.push(call));
    const caller = new RawCaller();
    new GrpcServer(methods, { connections: new HttpConnections(2 ** 20) }).serve(caller.socket);
    await caller.send(GREETING, begin(1, callHeaders('/wait', { 'grpc-timeout': header })));
    t.mock.timers.tick(timeoutMs * 1.01 + 1.99);
    assert.equal(calls[0].isClosed, false);
    t.mock.timers.tick(2);
    assert.equal(calls[0].isClosed, true);
  });
}
