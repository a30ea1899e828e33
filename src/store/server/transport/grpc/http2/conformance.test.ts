/** One case for each rule of RFC 9113 and RFC 7541 that a server must enforce. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Connection } from './connection.ts';
import {
  ACK,
  CANCEL,
  COMPRESSION_ERROR,
  CONTINUATION,
  DATA,
  EMPTY,
  ENABLE_PUSH,
  END_HEADERS,
  END_STREAM,
  FLOW_CONTROL_ERROR,
  FRAME_SIZE_ERROR,
  frame,
  GOAWAY,
  HEADERS,
  INITIAL_WINDOW_SIZE,
  MAX_FRAME_SIZE,
  NO_ERROR,
  numberFrame,
  PADDED,
  PING,
  PREFACE,
  PRIORITY,
  PRIORITY_FRAME,
  PROTOCOL_ERROR,
  PUSH_PROMISE,
  RST_STREAM,
  SETTINGS,
  STREAM_CLOSED,
  WINDOW_MAX,
  WINDOW_UPDATE,
} from './frames.ts';
import { encodeHeaders } from './headers.ts';
import { begin, callHeaders, GREETING, RawCaller, setting } from './raw-caller.fixture.ts';

type Fields = readonly (readonly [string, string])[];

const OK = encodeHeaders([[':status', '200']]);
const [METHOD, SCHEME, PATH] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/'],
] as const;
const PSEUDO: Fields = [METHOD, SCHEME, PATH];
/** The server responds to `/` at the end of the request, to `/early` at its start, and to `/never` never. */
const [PLAIN, EARLY, NEVER] = ['/', '/early', '/never'].map((path) => callHeaders(path));
const TRAILERS = encodeHeaders([['a', 'b']]);
const LAST_ID = 100_001;

const whole = (id: number, block: Buffer) => frame(HEADERS, END_HEADERS | END_STREAM, id, block);
const request = (fields: Fields) => whole(1, encodeHeaders(fields));
const data = (id: number, bytes: number, flags = 0) => frame(DATA, flags, id, Buffer.alloc(bytes));
const sized = (length: string) => callHeaders('/', { 'content-length': length });
const dependency = (id: number) => Buffer.from([0, 0, 0, id, 0]);
const hex = (text: string) => Buffer.from(text, 'hex');

/**
 * Sends the frames and then a valid request. Returns the server's errors, and the streams whose requests it accepted.
 */
async function converse(frames: readonly Buffer[], greeting = GREETING) {
  const caller = new RawCaller();
  const completed: number[] = [];
  new Connection(caller.socket, (stream, headers) => {
    const onEnd = (): void => {
      if (headers.get(':path') === '/never') return;
      completed.push(stream.id);
      stream.end(OK);
    };
    stream.listener = { onData() {}, onEnd, onWritable() {}, onClosed() {} };
    if (headers.get(':path') === '/early') stream.end(OK);
  });
  await caller.send(greeting, ...frames, whole(LAST_ID, PLAIN));
  caller.socket.destroy();
  const ofType = (wanted: number) => caller.frames.filter(({ type }) => type === wanted);
  return {
    resets: ofType(RST_STREAM).map(({ id, content }) => [id, content.readUInt32BE()]),
    goAways: ofType(GOAWAY).map(({ content }) => content.readUInt32BE(4)),
    completed,
  };
}

const STREAM_ERRORS: readonly (readonly [code: number, cases: Record<string, Buffer[]>])[] = [
  [
    PROTOCOL_ERROR,
    {
      'an upper-case field name': [request([...PSEUDO, ['Name', 'a']])],
      'an empty field name': [request([...PSEUDO, ['', 'a']])],
      ...Object.fromEntries(
        ['a b', 'a:b', 'a\x7f', 'ä'].map((name) => [
          `the name ${encodeURI(name)}`,
          [request([...PSEUDO, [name, 'a']])],
        ]),
      ),
      ...Object.fromEntries(
        ['a\0b', 'a\rb', 'a\nb', ' a', 'a\t'].map((v) => [
          `the value ${encodeURI(v)}`,
          [request([...PSEUDO, ['a', v]])],
        ]),
      ),
      ...Object.fromEntries(
        ['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade', 'te'].map((name) => [
          `the connection-specific field ${name}`,
          [request([...PSEUDO, [name, 'gzip']])],
        ]),
      ),
      ...Object.fromEntries(
        PSEUDO.flatMap((field) => [
          [`a missing ${field[0]}`, [request(PSEUDO.filter((other) => other !== field))]],
          [`an empty ${field[0]}`, [request(PSEUDO.map((other) => (other === field ? [field[0], ''] : other)))]],
          [`a repeated ${field[0]}`, [request([...PSEUDO, field])]],
        ]),
      ),
      'a relative path': [request([METHOD, SCHEME, [':path', 'a']])],
      'an unknown pseudo-header': [request([...PSEUDO, [':other', 'a']])],
      "a response's pseudo-header from the static table": [whole(1, hex('83868488'))],
      'a pseudo-header after a regular field': [request([METHOD, SCHEME, ['a', 'b'], PATH])],
      'CONNECT with a path': [request([[':method', 'CONNECT'], [':authority', 'a:1'], PATH])],
      'a pseudo-header in trailers': [begin(1, PLAIN), request([METHOD])],
      'an invalid field in trailers': [begin(1, PLAIN), request([['A', 'b']])],
      'trailers that do not end the stream': [begin(1, PLAIN), begin(1, TRAILERS)],
      'a content-length that is not a number': [begin(1, sized('-1')), data(1, 0, END_STREAM)],
      'a body longer than its content-length': [begin(1, sized('3')), data(1, 2), data(1, 2), data(1, 0, END_STREAM)],
      'a body shorter than its content-length': [begin(1, sized('3')), data(1, 2, END_STREAM)],
      'a content-length without a body': [whole(1, sized('3'))],
      'trailers before the end of the content-length': [begin(1, sized('3')), whole(1, TRAILERS)],
      'a request that depends on itself': [
        frame(HEADERS, END_HEADERS | PRIORITY, 1, Buffer.concat([dependency(1), PLAIN])),
      ],
      'a PRIORITY frame that depends on itself': [begin(1, PLAIN), frame(PRIORITY_FRAME, 0, 1, dependency(1))],
      'a window increment of 0': [begin(1, PLAIN), numberFrame(WINDOW_UPDATE, 1, 0)],
    },
  ],
  [
    STREAM_CLOSED,
    {
      'DATA after the end of the request': [whole(1, NEVER), data(1, 1), data(1, 1)],
      'HEADERS after the end of the request': [whole(1, NEVER), whole(1, TRAILERS)],
      'DATA after a reset': [begin(1, PLAIN), numberFrame(RST_STREAM, 1, CANCEL), data(1, 1)],
      'DATA on a closed stream': [whole(1, EARLY), data(1, 1)],
    },
  ],
  [FLOW_CONTROL_ERROR, { 'a window above the maximum': [begin(1, PLAIN), numberFrame(WINDOW_UPDATE, 1, WINDOW_MAX)] }],
  [FRAME_SIZE_ERROR, { 'a short PRIORITY frame': [begin(1, PLAIN), frame(PRIORITY_FRAME, 0, 1, Buffer.alloc(4))] }],
];

for (const [code, cases] of STREAM_ERRORS) {
  for (const [name, frames] of Object.entries(cases)) {
    test(`only the stream is reset for ${name}`, async () => {
      assert.deepEqual(await converse(frames), { resets: [[1, code]], goAways: [], completed: [LAST_ID] });
    });
  }
}

const CONNECTION_ERRORS: readonly (readonly [code: number, cases: Record<string, Buffer[]>])[] = [
  [
    PROTOCOL_ERROR,
    {
      'DATA on stream 0': [data(0, 1)],
      'DATA on an idle stream': [data(1, 1)],
      'DATA on an even stream': [begin(3, PLAIN), data(2, 1)],
      'RST_STREAM on an idle stream': [numberFrame(RST_STREAM, 1, CANCEL)],
      'WINDOW_UPDATE on an idle stream': [numberFrame(WINDOW_UPDATE, 1, 1)],
      'a request on stream 0': [whole(0, PLAIN)],
      'a request on an even stream': [whole(2, PLAIN)],
      'a request with a lower id than an earlier one': [begin(5, PLAIN), whole(3, PLAIN)],
      'CONTINUATION without HEADERS': [frame(CONTINUATION, END_HEADERS, 1, PLAIN)],
      'CONTINUATION on another stream': [frame(HEADERS, 0, 1, PLAIN), frame(CONTINUATION, END_HEADERS, 3, EMPTY)],
      'another frame inside a header block': [frame(HEADERS, 0, 1, PLAIN), frame(0xee, 0, 1, EMPTY)],
      'padding that is longer than its frame': [begin(1, PLAIN), frame(DATA, PADDED, 1, hex('0200'))],
      'PRIORITY on stream 0': [frame(PRIORITY_FRAME, 0, 0, dependency(1))],
      'an idle stream that depends on itself': [frame(PRIORITY_FRAME, 0, 1, dependency(1))],
      'SETTINGS on a stream': [frame(SETTINGS, 0, 1, EMPTY)],
      'PING on a stream': [frame(PING, 0, 1, Buffer.alloc(8))],
      'GOAWAY on a stream': [frame(GOAWAY, 0, 1, Buffer.alloc(8))],
      PUSH_PROMISE: [begin(1, PLAIN), frame(PUSH_PROMISE, END_HEADERS, 1, Buffer.alloc(4))],
      'ENABLE_PUSH other than 0 or 1': [setting(ENABLE_PUSH, 2)],
      'too small a MAX_FRAME_SIZE': [setting(MAX_FRAME_SIZE, 16_383)],
      'too large a MAX_FRAME_SIZE': [setting(MAX_FRAME_SIZE, 2 ** 24)],
      'a window increment of 0': [numberFrame(WINDOW_UPDATE, 0, 0)],
    },
  ],
  [
    STREAM_CLOSED,
    {
      'HEADERS on a closed stream': [whole(1, EARLY), whole(1, PLAIN)],
      'HEADERS after a reset': [begin(1, PLAIN), numberFrame(RST_STREAM, 1, CANCEL), whole(1, TRAILERS)],
    },
  ],
  [
    FRAME_SIZE_ERROR,
    {
      'too large a frame': [begin(1, PLAIN), data(1, 16_385)],
      'HEADERS too short for its priority': [frame(HEADERS, END_HEADERS | PRIORITY, 1, Buffer.alloc(4))],
      'a short RST_STREAM': [begin(1, PLAIN), frame(RST_STREAM, 0, 1, Buffer.alloc(3))],
      'a partial setting': [frame(SETTINGS, 0, 0, Buffer.alloc(5))],
      'a SETTINGS acknowledgement with a payload': [frame(SETTINGS, ACK, 0, Buffer.alloc(6))],
      'a short PING': [frame(PING, 0, 0, Buffer.alloc(7))],
      'a short GOAWAY': [frame(GOAWAY, 0, 0, Buffer.alloc(7))],
      'a short WINDOW_UPDATE': [frame(WINDOW_UPDATE, 0, 0, Buffer.alloc(3))],
    },
  ],
  [
    FLOW_CONTROL_ERROR,
    {
      'a window above the maximum': [numberFrame(WINDOW_UPDATE, 0, WINDOW_MAX)],
      'too large an INITIAL_WINDOW_SIZE': [setting(INITIAL_WINDOW_SIZE, 2 ** 31)],
      "an INITIAL_WINDOW_SIZE that overflows a stream's window": [
        begin(1, PLAIN),
        numberFrame(WINDOW_UPDATE, 1, 1),
        setting(INITIAL_WINDOW_SIZE, WINDOW_MAX),
      ],
    },
  ],
  [
    COMPRESSION_ERROR,
    {
      'table index 0': [whole(1, hex('80'))],
      'a table index past the end': [whole(1, hex('be'))],
      'a table size above our limit': [whole(1, hex('3fe21f'))],
      'a table size update after a field': [whole(1, hex('83868420'))],
      'a truncated field': [whole(1, hex('0001'))],
      'Huffman padding of zeros': [whole(1, hex('0001618100'))],
      'Huffman padding of a whole byte': [whole(1, hex('000161821fff'))],
      'the Huffman end-of-string symbol': [whole(1, hex('00016184ffffffff'))],
    },
  ],
];

for (const [code, cases] of CONNECTION_ERRORS) {
  for (const [name, frames] of Object.entries(cases)) {
    test(`the connection is closed for ${name}`, async () => {
      assert.deepEqual(await converse(frames), { resets: [], goAways: [code], completed: [] });
    });
  }
}

test('the connection is closed if the preface is wrong, or is not followed by SETTINGS', async () => {
  for (const greeting of [Buffer.from('PRI * HTTP/2.1'), PREFACE])
    assert.deepEqual(await converse([], greeting), { resets: [], goAways: [PROTOCOL_ERROR], completed: [] });
});

const VALID: Readonly<Record<string, Buffer[]>> = {
  'te: trailers, and an empty value': [request([...PSEUDO, ['te', 'trailers'], ['a', '']])],
  'OPTIONS *': [request([[':method', 'OPTIONS'], SCHEME, [':path', '*']])],
  'a padded body of the declared length, with trailers': [
    begin(1, sized('3')),
    data(1, 2),
    frame(DATA, PADDED, 1, hex('02610000')),
    whole(1, TRAILERS),
  ],
  'two table size updates before the first field': [whole(1, hex('203fe11f838684'))],
  'PRIORITY for a higher, idle stream': [frame(PRIORITY_FRAME, 0, 9, dependency(0)), whole(1, PLAIN)],
  'unknown settings and frames': [setting(0xff, 7), frame(0xee, 0xff, 7, EMPTY), whole(1, PLAIN)],
  'WINDOW_UPDATE, PRIORITY and RST_STREAM after the response': [
    whole(1, PLAIN),
    numberFrame(WINDOW_UPDATE, 1, 1),
    frame(PRIORITY_FRAME, 0, 1, dependency(0)),
    numberFrame(RST_STREAM, 1, CANCEL),
  ],
};

for (const [name, frames] of Object.entries(VALID)) {
  test(`a request is served with ${name}`, async () => {
    assert.deepEqual(await converse(frames), { resets: [], goAways: [], completed: [1, LAST_ID] });
  });
}

test('frames that were in flight when the server reset their streams are ignored, however many streams', async () => {
  const ids = Array.from({ length: 2_000 }, (_, index) => 2 * index + 1);
  const late = ids.flatMap((id) => [data(id, 1), whole(id, TRAILERS)]);
  assert.deepEqual(await converse([...ids.map((id) => begin(id, EARLY)), ...late]), {
    resets: ids.map((id) => [id, NO_ERROR]),
    goAways: [],
    completed: [LAST_ID],
  });
});

test('a malformed request still updates the header table, and its invalid fields stay invalid there', async () => {
  const [addValid, addInvalid] = ['4001610162', '4001410162'];
  const blocks = [`838684${addValid}${addInvalid}`, '838684bf', '838684be', '838684be'];
  assert.deepEqual(await converse(blocks.map((block, index) => whole(2 * index + 1, hex(block)))), {
    resets: [1, 5, 7].map((id) => [id, PROTOCOL_ERROR]),
    goAways: [],
    completed: [3, LAST_ID],
  });
});
