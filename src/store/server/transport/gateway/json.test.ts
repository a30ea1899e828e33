import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { MemberAddRequest } from '../../../api/cluster_pb.ts';
import { KeyValue, PutRequest, RangeResponse, TxnRequest } from '../../../api/kv_pb.ts';
import { LeaseRevokeRequest } from '../../../api/lease_pb.ts';
import { StatusResponse } from '../../../api/maintenance_pb.ts';
import { RequestError } from './errors.ts';
import { fromJson } from './from-json.ts';
import { JsonSplitter } from './json-splitter.ts';
import { routes } from './schema.ts';
import { toJson } from './to-json.ts';

const encode = (route, json) => fromJson(Buffer.from(json), routes.get(route).request);

function render(chunks, type) {
  const pieces = [];
  for (const generator = toJson(chunks, type); ;) {
    const { value, done } = generator.next();
    pieces.push(value);
    if (done) return pieces;
  }
}

function cut(bytes, offsets) {
  const ends = [...offsets.map((offset) => offset % (bytes.length + 1)).sort((a, b) => a - b), bytes.length];
  return ends.map((end, index) => bytes.subarray(ends[index - 1] ?? 0, end));
}

test("every route has a method in proto/store, with each of etcd's fields under the same number and type", () => {
  const directory = fileURLToPath(new URL('../../../../../proto/store/', import.meta.url));
  const root = new protobuf.Root();
  root.resolvePath = (_origin, target) => directory + basename(target);
  root.loadSync(readdirSync(directory)).resolveAll();
  const checked = new Set();
  const check = (etcd, ours) => {
    if (checked.has(etcd)) return;
    checked.add(etcd);
    for (const { number, name, type, isRepeated } of etcd.fields) {
      const {
        resolvedType,
        repeated,
        type: scalar,
      } = ours.fieldsById[number] ?? assert.fail(`${ours.name}: no ${name}`);
      const kind = resolvedType === null ? scalar : resolvedType instanceof protobuf.Enum ? 'enum' : 'message';
      assert.deepEqual([kind, repeated], [type.kind, isRepeated], `${ours.name}.${name}`);
      if (kind === 'message') check(type, resolvedType);
    }
  };
  for (const { method, request, response, streams } of routes.values()) {
    const [, service, name] = method.split('/');
    const ours = root.lookupService(service).methods[name];
    assert.equal(ours.requestStream ? 'bidi' : ours.responseStream ? 'serverStream' : 'none', streams, method);
    check(request, ours.resolvedRequestType);
    check(response, ours.resolvedResponseType);
  }
});

test('a 64-bit integer keeps every digit, as a number or a string', async () => {
  const lease = (text) => PutRequest.decode(encode('kv/put', `{"lease": ${text}}`)).lease;
  await fc.assert(
    fc.property(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), (id) => lease(id) === id && lease(`"${id}"`) === id),
  );
  assert.deepEqual(['1e3', '"1E+3"', '1000.0', '10000e-1'].map(lease), [1000n, 1000n, 1000n, 1000n]);
  assert.equal(lease('9.007199254740993e15'), 9_007_199_254_740_993n);
  for (const text of [
    '9223372036854775808',
    '1.5',
    '1.00000000000000000001',
    '1e99',
    '""',
    '" 1"',
    '"0x1"',
    'true',
    '[1]',
  ])
    assert.throws(() => lease(text), /^RequestError: "lease" must be an integer from -9223372036854775808 to/, text);
  assert.throws(() => encode('cluster/member/remove', '{"ID":-1}'), /"ID" must be an integer from 0 to .* \(got -1\)/);
});

test('bytes are standard or URL-safe base64, with or without padding', async () => {
  const value = (text) => PutRequest.decode(encode('kv/put', JSON.stringify({ value: text }))).value;
  await fc.assert(
    fc.property(fc.uint8Array(), fc.constantFrom('base64', 'base64url'), fc.boolean(), (bytes, alphabet, isPadded) => {
      const digits = Buffer.from(bytes).toString(alphabet).replaceAll('=', '');
      assert.deepEqual(value(isPadded ? digits.padEnd(Math.ceil(digits.length / 4) * 4, '=') : digits), bytes);
    }),
  );
  assert.deepEqual(value('AAAA\nAQ==\n'), Uint8Array.of(0, 0, 0, 1));
  for (const text of ['A', 'AA=', 'A===', 'AA==AA==', 'a b', '+-AA', 'zoë', 5])
    assert.throws(() => value(text), /"value" must be a base64 string/, text);
});

test('the error for an invalid request names the field and shows its value', () => {
  for (const [json, message] of [
    ['{"compare":{}}', '"compare" must be an array (got an object)'],
    ['{"compare":[null]}', '"compare" must be an object (got null)'],
    ['{"compare":[{"result":"NOTEQUAL"}]}', '"result" must be one of EQUAL, GREATER, LESS, NOT_EQUAL (got "NOTEQUAL")'],
    ['{"compare":[{"version":1,"lease":1}]}', 'only one of "version" and "lease" may be set'],
    ['{"compare":[{"range_end":"","rangeEnd":""}]}', 'only one of "range_end" and "rangeEnd" may be set'],
    ['{"success":[{"request_put":{"prev_kv":"true"}}]}', '"prev_kv" must be true or false (got "true")'],
    ['[]', 'a request must be an object (got an array)'],
    [Buffer.of(0x22, 0xff, 0x22), 'a JSON request must be valid UTF-8'],
  ])
    assert.throws(() => encode('kv/txn', json), { message });
});

test('any JSON input yields either a message or a RequestError', async () => {
  const key = fc.constantFrom(
    'compare',
    'success',
    'request_txn',
    'request_put',
    'key',
    'lease',
    'target',
    '__proto__',
  );
  const anything = fc.anything({ key, maxDepth: 5 }).map((value) => JSON.stringify(value) ?? '');
  await fc.assert(
    fc.property(anything, (json) => {
      try {
        encode('kv/txn', json);
      } catch (error) {
        assert.ok(error instanceof RequestError, String(error));
      }
    }),
    { numRuns: 500 },
  );
});

test("Coterie's own fields are neither accepted nor shown", () => {
  assert.equal(LeaseRevokeRequest.decode(encode('lease/revoke', '{"ID":1,"granted_at":5}')).grantedAt, 0);
  assert.equal(MemberAddRequest.decode(encode('cluster/member/add', '{"name":"x"}')).name, '');
  const status = StatusResponse.encode(StatusResponse.of({ revision: 1, sessions: 2, leaderId: 2n ** 64n - 1n }));
  assert.deepEqual(render([status], routes.get('maintenance/status').response), [
    '{"header":{"revision":"1"},"leader":"18446744073709551615"}',
  ]);
});

test('a response converts to the same JSON for any chunk boundaries, and a large one in pieces', async () => {
  const { response } = routes.get('kv/range');
  const kv = KeyValue.of({ key: Buffer.from('a'), value: Buffer.alloc(300), lease: -(2n ** 63n), version: 2 ** 50 });
  const expected = { key: 'YQ==', version: '1125899906842624', value: 'A'.repeat(400), lease: '-9223372036854775808' };
  const encoded = RangeResponse.encode(RangeResponse.of({ kvs: [kv, kv], count: 2 }));
  await fc.assert(
    fc.property(fc.array(fc.nat(), { size: 'large' }), (offsets) => {
      const json = render(cut(encoded, offsets), response).join('');
      assert.equal(json, JSON.stringify({ header: {}, kvs: [expected, expected], count: '2' }));
    }),
  );
  const pieces = render([RangeResponse.encode(RangeResponse.of({ kvs: Array(2_000).fill(kv) }))], response);
  assert.ok(pieces.length > 5);
  assert.equal(JSON.parse(pieces.join('')).kvs.length, 2_000);
});

test('a request body splits into the same JSON values for any chunk boundaries', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'"\\{}[], é') });
  const values = fc.array(fc.object({ key: text, values: [text, fc.integer()] }));
  await fc.assert(
    fc.property(values, fc.constantFrom('', '\r\n'), fc.array(fc.nat()), (objects, separator, offsets) => {
      const sent = objects.map((object) => JSON.stringify(object, null, 1));
      const splitter = new JsonSplitter(4 * 2 ** 20);
      const chunks = cut(Buffer.from(sent.join(separator) + separator), offsets);
      assert.deepEqual(
        chunks.flatMap((chunk) => [...splitter.split(chunk)].map(String)),
        sent,
      );
      assert.equal(splitter.takeRest().length, 0);
    }),
  );
});

test('the size, depth and number of values of a request are limited', () => {
  const split = (json) => [...new JsonSplitter(4 * 2 ** 20).split(Buffer.from(json))];
  assert.throws(() => split(`{"key":"${'A'.repeat(4 * 2 ** 20)}`), /at most 4194304 bytes/);
  assert.throws(() => split('['.repeat(601)), /at most 600 levels/);
  assert.throws(() => split(`[${'1,'.repeat(100_000)}`), /at most 100000 values/);
  const [deepest] = split(`${'{"success":[{"request_txn":'.repeat(199)}{"x":1.5}${'}]}'.repeat(199)}`);
  assert.throws(() => TxnRequest.decode(encode('kv/txn', deepest)), /nested deeper/);
});
