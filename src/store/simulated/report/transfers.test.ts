import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RunBuilder } from './run.fixture.ts';
import { transfersOf } from './transfers.ts';

function textsOf(run: RunBuilder): string[] {
  return transfersOf(run.failed(null)).map(({ text, receivedIn }) => (receivedIn === null ? `lost: ${text}` : text));
}

test('HTTP messages are found across segments, chunks and retransmissions', () => {
  const run = new RunBuilder()
    .write('shop', 'POST /charges HTTP/1.1\r\nContent-Le', [false, true, true])
    .write('shop', 'ngth: 11\r\n\r\n{"order":7}HEAD / HTTP/1.1\r\n\r\nGET /last HTTP/1.1\r\n\r\n')
    .write('bank', 'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n2\r\npa\r\n')
    .write('bank', '2\r\nid\r\n0\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n')
    .write('bank', 'HTTP/1.1 500 Oops\r\nContent-Length: 9\r\n\r\nha', [false]);
  assert.deepEqual(textsOf(run), [
    'POST /charges {"order":7}',
    'HEAD /',
    'GET /last',
    '201 paid',
    '200',
    'lost: 500 ha (incomplete)',
  ]);
});

test('a message does not count as received while earlier bytes of its stream are missing', () => {
  const run = new RunBuilder().write('shop', 'PING\r\n', [false]).write('shop', Uint8Array.of(0, 255));
  assert.deepEqual(textsOf(run), ['lost: tcp PING\r\n', 'lost: tcp 0x00ff']);
});

test('text with record separators is shown as text', () => {
  assert.deepEqual(textsOf(new RunBuilder().write('shop', '2\x1e3')), ['tcp 2␞3']);
});

test('WebSocket frames are unmasked, and pings are left out', () => {
  const run = new RunBuilder()
    .write('shop', 'GET /chat HTTP/1.1\r\nUpgrade: websocket\r\n\r\n')
    .write('bank', 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\n')
    .write('shop', Buffer.from('818537fa213d7f9f4d5158', 'hex'))
    .write('bank', Buffer.from('8900880203e8', 'hex'));
  assert.deepEqual(textsOf(run), ['GET /chat', '101', 'ws Hello', 'ws close 1000']);
});

test('each server-sent event is a message', () => {
  const run = new RunBuilder()
    .write('shop', 'GET /news HTTP/1.1\r\n\r\n')
    .write('bank', 'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n')
    .write('bank', '6\r\ndata:1\r\n')
    .write('bank', '6\r\ndata:2\r\n', [false]);
  assert.deepEqual(textsOf(run), ['GET /news', '200', 'event data:1', 'lost: event data:2']);
});

test('a response does not count as received if its client has given up or restarted', () => {
  const waiting = () => new RunBuilder().write('shop', 'GET / HTTP/1.1\r\n\r\n');
  const restarted = waiting().add({ type: 'crash', machine: 'shop' }).add({ type: 'boot', machine: 'shop' });
  for (const run of [waiting().close('shop'), restarted]) {
    assert.deepEqual(textsOf(run.write('bank', 'HTTP/1.1 204 No Content\r\n\r\n')), ['GET /', 'lost: 204']);
  }
});
