import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OverloadedError } from '../../api/calls/errors.ts';
import { toGatewayMessage } from '../../machine/node.ts';
import { put } from '../../machine/requests.ts';
import { serveMember } from '../served.fixture.ts';
import { Dispatcher } from './dispatcher.ts';
import { ShardedKeyspace } from './sharded.ts';

const REQUEST = put(Buffer.from('k'), Buffer.from('v'));

for (const how of ['cancelled', 'timed out']) {
  test(`a request counts against the memory limit until the router has finished it, after its caller has ${how}`, async () => {
    await using served = await serveMember();
    const { node, core, lifecycle, environment } = served.member;
    const context = { node: { deliver() {}, inspect: (name) => node.inspect(name) }, core, lifecycle, environment };
    const dispatcher = new Dispatcher(context, { onFailedWrite: () => {}, describeHoldUp: () => null });
    const keyspace = new ShardedKeyspace(context, dispatcher, null, { routerBytes: 1 });
    const send = (signal) => keyspace.execute(REQUEST, toGatewayMessage(REQUEST, {}), { signal });
    const sendAndAnswer = () => {
      const result = send();
      dispatcher.onOutcome({ type: 'answered', id: 2, reply: 'done' });
      return result;
    };
    await assert.rejects(send(AbortSignal.abort()), { name: 'AbortError' });
    const controller = new AbortController();
    const first = send(controller.signal);
    if (how === 'cancelled') controller.abort();
    else dispatcher.onOutcome({ type: 'unknownOutcome', id: 1, isDetached: true });
    await assert.rejects(first, { name: how === 'cancelled' ? 'AbortError' : 'UnknownOutcomeError' });
    await assert.rejects(sendAndAnswer(), OverloadedError);
    dispatcher.onOutcome({ type: 'unknownOutcome', id: 1 });
    assert.equal(await sendAndAnswer(), 'done');
  });
}
