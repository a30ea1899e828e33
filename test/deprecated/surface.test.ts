import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { openUdpLink } from '../../src/compat/host/datagram-link.ts';
import { openTcpLink } from '../../src/compat/host/tcp-link.ts';
import { serveRequestReply } from '../../src/compat/store/request-reply.ts';
import * as check from '../../src/exports/check.ts';
import { DatagramLinkError } from '../../src/exports/host.ts';
import { address, Process } from '../../src/exports/kernel.ts';
import {
  createClient,
  createService,
  KeyValue,
  OverloadedError,
  ReceivedRejection,
  RpcClient,
  RpcServer,
  ServerFailureError,
  UnknownOutcomeError,
} from '../../src/exports/rpc.ts';
import { fewer, limited, minimise } from '../../src/exports/sim.ts';
import { FakeMember } from '../../src/store/server/member/fake-member.fixture.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const host = '127.0.0.1';

test('a model with tellAction and tellStep is described by tellResult', () => {
  const model = {
    initial: () => [0],
    actions: () => [1],
    next: (state, by) => state + by,
    properties: { invariants: { small: (state) => (state > 1 ? 'too large' : null) } },
    tellAction: (by) => `add ${by}`,
    tellStep: (_before, _by, after) => [`now ${after}`],
  };
  check.checkModel(model);
  assert.match(check.tellResult(model, check.explore(model)), /too large.*2\. add 1\s+now 2/s);
  assert.deepEqual(check.toldSteps(model, 0, [{ action: 1, state: 1 }]), [{ what: 'add 1', details: ['now 1'] }]);
});

test('limited stops a search after its runs', () => {
  let runs = 0;
  const smallest = minimise(limited(fewer([1, 2, 3, 4]), { runs: 2 }), (items) => ++runs > 0 && items.includes(4));
  assert.deepEqual([runs, smallest], [2, [3, 4]]);
});

test('errors of calls take their options second, and a received rejection takes isFinal', () => {
  for (const type of [ServerFailureError, UnknownOutcomeError]) {
    const { cause, mayHaveBeenExecuted } = new type('failed', { cause: 'disk' });
    assert.deepEqual([cause, mayHaveBeenExecuted], ['disk', true]);
  }
  const { mayHaveBeenExecuted, isOfOtherRule } = new ReceivedRejection('no', false, true);
  assert.deepEqual([mayHaveBeenExecuted, isOfOtherRule], [true, true]);
  assert.equal(new ReceivedRejection('no', true).mayHaveBeenExecuted, false);
});

test('OverloadedError takes the delay alone', () => {
  const { retryAfterMs, mayHaveBeenExecuted } = new OverloadedError(50);
  assert.deepEqual([retryAfterMs, mayHaveBeenExecuted], [50, false]);
});

test('a TCP link carries datagrams', async (t) => {
  const received = Promise.withResolvers();
  const server = await openTcpLink({ listen: { host, port: 0 }, onDatagram: received.resolve, datagramBytesMax: 99 });
  const client = await openTcpLink({ listen: null, onDatagram: () => undefined, datagramBytesMax: 99 });
  t.after(() => Promise.all([client.close(), server.close()]));
  client.send(`${host}:${server.endpoint.port}`, Buffer.from('hello'));
  assert.equal(String(await received.promise), 'hello');
});

async function serve(t, port = 0) {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-deprecated-'));
  const server = await serveRequestReply({ member: new FakeMember(), host, port, directory });
  t.after(() => server.close().then(() => rm(directory, { recursive: true })));
  return server;
}

test('call --transport tcp carries a value that is too large for UDP', async (t) => {
  const at = `${host}:${(await serve(t)).endpoint('tcp').port}`;
  const flags = ['--server', at, '--transport', 'tcp', '--after-crash', 'persisted'];
  const value = 'v'.repeat(300_000);
  assert.equal((await runRecorded(['call', 'put', 'k', value, ...flags])).stdout, 'revision 2\n');
  assert.equal((await runRecorded(['call', 'get', 'k', ...flags])).stdout, `${value}\n`);
});

test('call status --json has the fields of version 0.1', async (t) => {
  const at = `${host}:${(await serve(t)).endpoint('udp').port}`;
  const { stdout } = await runRecorded(['call', 'status', '--server', at, '--json']);
  const { transports, replyCache, executing } = JSON.parse(stdout);
  assert.ok(transports.udp.received > 0);
  assert.deepEqual([transports.tcp.received, replyCache.bytesMax, executing], [0, 64 * 2 ** 20, 1]);
});

test('call fails over to the next server of a list', async (t) => {
  const silent = createServer((socket) => socket.resume());
  await new Promise((resolve) => silent.listen(0, host, resolve));
  t.after(() => silent.close());
  const servers = `${host}:${silent.address().port},${host}:${(await serve(t)).endpoint('tcp').port}`;
  const { stdout } = await runRecorded(['call', 'put', 'k', 'v', '--server', servers, '--transport', 'tcp']);
  assert.equal(stdout, 'revision 2\n');
});

test('a member serves UDP alone if the TCP port is taken', async (t) => {
  const taken = createServer();
  await new Promise((resolve) => taken.listen(0, host, resolve));
  t.after(() => taken.close());
  const server = await serve(t, taken.address().port);
  assert.deepEqual([server.endpoint('udp').port, server.endpoint('tcp')], [taken.address().port, null]);
});

test('an unknown rule for crashes is refused', async () => {
  const { code, stderr } = await runRecorded(['serve', '--request-reply-after-crash', 'never']);
  assert.equal(code, 2);
  assert.match(stderr, /must be incarnations or persisted or silence: got 'never'/);
});

test('ask --why shows what would make a value possible', async () => {
  const { code, stdout } = await runRecorded(['ask', 'questions/1-both-succeed.json', '--why']);
  assert.equal(code, 0);
  assert.match(stdout, /100: It would be possible if the server executed every copy that arrives:\s+1\. The client/);
  assert.match(stdout, /no key: It would be possible if the server crashed and lost its store/);
});

test('an exactly-once call of a KeyValue service that is no store, and has no sessions, is rejected', async () => {
  const handlers = Object.fromEntries(KeyValue.methods.map(({ localName }) => [localName, () => ({})]));
  await using server = await RpcServer.open({
    directory: null,
    listen: { udp: { host, port: 0 } },
    services: [createService(KeyValue, handlers)],
  });
  await using client = await RpcClient.open({ server: server.endpoint('udp') });
  await assert.rejects(createClient(KeyValue, client).put({}, { semantics: 'exactlyOnce' }), {
    code: 'rejected',
    message: /this server has no sessions/,
  });
});

test('a history sees a message that leaves the model as an envelope', () => {
  class Sender extends Process {
    override onStart(): void {
      this.send(address('outside'), { type: 'hello' });
    }
  }
  const model = check.processModel({
    nodes: new Map([['a', () => new Map([['', new Sender()]])]]),
    history: { start: '', next: (text, seen) => (seen.type === 'departed' ? seen.envelope.message.type : text) },
    outcomes: { sent: ({ history }) => history },
  });
  assert.deepEqual([...check.explore(model).outcomes.sent.keys()], ['hello']);
});

async function askJson(t, question) {
  const directory = temporaryDirectory(t);
  const file = typeof question === 'string' ? `questions/${question}.json` : join(directory, 'question.json');
  if (typeof question !== 'string') await writeFile(file, JSON.stringify(question));
  return JSON.parse((await runRecorded(['ask', file, '--json'])).stdout);
}

test('ask --json lists the impossible results, with reasons', async (t) => {
  const { question, cuts, contradictions, impossible } = await askJson(t, '1-both-succeed');
  assert.deepEqual([question.type, question.program[0].operation], ['calls', { type: 'put', key: 'k', value: '100' }]);
  assert.deepEqual([cuts, contradictions], [[], []]);
  assert.deepEqual(
    impossible.map(({ observed, isSearched }) => [observed, isSearched]),
    [
      [[{ report: 'noKey' }], true],
      [[{ value: '100' }], true],
    ],
  );
  assert.ok(impossible[0].reasons.some((reason) => reason.if === 'the server crashed and lost its store'));
});

test('ask --json lists each call whose report is a contradiction', async (t) => {
  const program = [
    { put: 'k', value: 1, reported: 'success' },
    { remove: 'k', reported: 'noKey' },
    { put: 'k', value: 2, reported: 'noKey' },
  ];
  const { contradictions, impossible } = await askJson(t, {
    semantics: 'atMostOnce',
    program: [...program, { get: 'k' }],
  });
  assert.equal(impossible, null);
  assert.deepEqual(
    contradictions.map(({ call, instead, isAlone }) => [call, instead.map(({ report }) => report), isAlone]),
    [
      [2, ['success', 'timeout'], false],
      [3, ['success', 'timeout'], true],
    ],
  );
  assert.equal(contradictions[0].reasons[0].if, 'PUT(k, 1) reported timeout');
});

test('ask --json counts the useful protocols of the two generals', async (t) => {
  const { complete, useful, possibleWithLosses } = await askJson(t, '8-two-generals');
  assert.deepEqual([complete, useful, possibleWithLosses], [true, '0', 3]);
  assert.equal((await askJson(t, '12-generals-bounded')).useful, '4');
});

test('deliveries and drops name their message as envelope', () => {
  class Sender extends Process {
    override onStart(): void {
      if (this.self === 'a') this.send(address('b'), { type: 'hello' });
    }
    override onMessage(): void {
      this.output('received');
    }
  }
  const model = check.processModel({
    nodes: new Map(['a', 'b'].map((node) => [node, () => new Sender()])),
    reduce: false,
    budgets: { drops: 1 },
  });
  const seen = new Set();
  const next = (state, action) => {
    if (action.type !== 'node') seen.add(`${action.type} ${action.envelope === action.message}`);
    return model.next(state, action);
  };
  check.explore({ ...model, next });
  assert.deepEqual([...seen].sort(), ['deliver true', 'drop true']);
});

test('the links of version 0.1 fail with its error codes', async (t) => {
  const options = { listen: { host, port: 0 }, onDatagram: () => undefined, datagramBytesMax: 99 };
  for (const open of [openTcpLink, openUdpLink]) {
    const first = await open(options);
    t.after(() => first.close());
    const error = await open({ ...options, listen: first.endpoint }).catch((thrown) => thrown);
    assert.ok(error instanceof DatagramLinkError);
    assert.equal(error.code, 'addressInUse');
  }
});
