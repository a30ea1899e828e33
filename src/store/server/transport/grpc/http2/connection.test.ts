// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Connection } from './connection.ts';
import { encodeHeaders } from './headers.ts';
import type { Stream } from './stream.ts';

const OK = encodeHeaders([[':status', '200']]);
const TRAILERS = encodeHeaders([['last', 'yes']]);

type Answer = (stream: Stream, headers: ReadonlyMap<string, string>, body: Buffer) => void;

/** Starts a server. The client's bytes can be delivered in small chunks. */
async function serve(t: TestContext, answer: Answer, pieceBytes = Number.POSITIVE_INFINITY): Promise<number> {
  const sockets = new Set<Socket>();
  const accept = (stream: Stream, headers: ReadonlyMap<string, string>): void => {
    const parts: Buffer[] = [];
    stream.listener = {
      onData: (bytes) => void parts.push(Buffer.from(bytes)),
      onEnd: () => answer(stream, headers, Buffer.concat(parts)),
      onWritable: () => undefined,
      onClosed: () => undefined,
    };
  };
  const server = createServer((socket) => {
    sockets.add(socket);
    new Connection(socket, accept);
    const [whole] = socket.listeners('data') as ((chunk: Buffer) => void)[];
    socket.removeAllListeners('data').on('data', (chunk: Buffer) => {
      for (let at = 0; at < chunk.length; at += pieceBytes) whole?.(chunk.subarray(at, at + pieceBytes));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

function dial(t: TestContext, port: number, initialWindowSize = 65_535): ClientHttp2Session {
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize } });
  session.on('error', () => undefined);
  t.after(() => session.destroy());
  return session;
}

async function ask(
  session: ClientHttp2Session,
  headers: Record<string, string>,
  body: Buffer,
): Promise<{ readonly body: Buffer; readonly trailers: unknown }> {
  const stream = session.request({ ':method': 'POST', ':path': '/', ...headers });
  let trailers: unknown = null;
  stream.on('trailers', (received) => {
    trailers = received.last;
  });
  stream.end(body);
  const parts: Buffer[] = [];
  for await (const part of stream) parts.push(part);
  return { body: Buffer.concat(parts), trailers };
}

for (const pieceBytes of [1, 7, 10_000]) {
  test(`requests are reassembled when they arrive in chunks of ${pieceBytes} bytes`, async (t) => {
    const answer: Answer = (stream, headers, body) => {
      stream.sendHeaders(OK);
      stream.write(Buffer.from(JSON.stringify([...headers].filter(([name]) => name.startsWith('x-')))));
      stream.write(body);
      stream.end(TRAILERS);
    };
    const session = dial(t, await serve(t, answer, pieceBytes));
    // Covers the Huffman code of every valid header character, then repeats each header from the dynamic table.
    const characters = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)).filter((c) =>
      /[!-~\x80-\xff]/.test(c),
    );
    const headers = Object.fromEntries(characters.map((c, index) => [`x-${index}`, `e${c}e`]));
    const body = Buffer.alloc(40_000, 'body');
    const expected = Buffer.concat([Buffer.from(JSON.stringify(Object.entries(headers))), body]);
    for (let round = 0; round < 3; round += 1) {
      const answers = await Promise.all([ask(session, headers, body), ask(session, headers, body)]);
      for (const received of answers) assert.deepEqual(received, { body: expected, trailers: 'yes' });
    }
  });
}

test('long responses arrive complete through small windows, and do not block a short response', async (t) => {
  const long = Buffer.from(Array.from({ length: 1_000_000 }, (_, index) => index % 251));
  const answer: Answer = (stream, headers) => {
    stream.sendHeaders(OK);
    stream.write(headers.get(':path') === '/long' ? long : Buffer.from('short'));
    stream.end(TRAILERS);
  };
  const session = dial(t, await serve(t, answer), 1_000);
  const ended: string[] = [];
  const get = async (path: string): Promise<Buffer> => {
    const { body } = await ask(session, { ':path': path }, Buffer.alloc(0));
    ended.push(path);
    return body;
  };
  const [first, second, short] = await Promise.all([get('/long'), get('/long'), get('/short')]);
  assert.equal(ended[0], '/short');
  assert(first.equals(long) && second.equals(long));
  assert.equal(short.toString(), 'short');
});

test('a flow-controlled response ends with its original trailers, and ignores writes after its end', async (t) => {
  const long = Buffer.alloc(200_000, 'long');
  const answer: Answer = (stream) => {
    stream.sendHeaders(OK);
    stream.write(long);
    stream.end(TRAILERS);
    stream.write(Buffer.from('too late'));
    stream.end(encodeHeaders([['last', 'too late']]));
  };
  const session = dial(t, await serve(t, answer), 1_000);
  assert.deepEqual(await ask(session, {}, Buffer.alloc(0)), { body: long, trailers: 'yes' });
});
