import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, encode, type Trace } from '../../../exports/kernel.ts';
import { batchOf, type Command, SECRET_SESSION_MIN } from '../../../exports/protocols.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { KeyValue, RangeResponse } from '../../api/kv_pb.ts';
import { put } from '../../machine/requests.ts';
import { readableStep, withoutValues } from './store-trace.ts';

test('values are left out of packed batches, too', () => {
  const [client, body] = [address('a'), StoreRequest.encode(put(Buffer.from('door'), Buffer.from('secret')))];
  const command: Command = {
    type: 'execute',
    client,
    session: SECRET_SESSION_MIN,
    sequence: 1,
    acknowledged: 0,
    principal: '',
    body,
  };
  const value = batchOf(Array(20).fill(command), 0);
  assert.equal(value.type, 'packed');
  const shown = Buffer.from(encode(withoutValues({ steps: [{ value }] } as unknown as Trace)));
  assert.deepEqual([shown.includes('door'), shown.includes('secret')], [true, false]);
});

test('a timer of 0 ms keeps its delay when a step is shown', () => {
  const effects = [{ type: 'setTimer', timer: 'propose', minMs: 0, maxMs: 0 }];
  const step = { at: 0, process: address('a'), event: { type: 'start' }, choices: [], effects };
  assert.deepEqual(readableStep(step).effects, effects);
});

test('a trace without values has none in the reply to a read that a shard answers whole', () => {
  const traceWith = (value: string) => {
    const kvs = [KeyValue.of({ key: Buffer.from('door'), value: Buffer.from(value) })];
    const message = { type: 'readReply', id: 1, reply: StoreResponse.encode(RangeResponse.of({ kvs })) };
    return { steps: [{ effects: [{ type: 'send', message }] }] };
  };
  assert.deepEqual(withoutValues(traceWith('secret')), traceWith('------'));
});
