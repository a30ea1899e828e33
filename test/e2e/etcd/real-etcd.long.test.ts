import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import type { Method } from '../../../src/store/api/codec.ts';
import type { ResponseHeader } from '../../../src/store/api/header_pb.ts';
import { kvService, RangeRequest } from '../../../src/store/api/kv_pb.ts';
import type { EtcdRequest } from '../../../src/store/client/backends/backend.ts';
import { methodFor } from '../../../src/store/client/backends/remote.ts';
import {
  ETCD_RANGES,
  HISTORY,
  otherRanges,
  tableOfRanges,
} from '../../../src/store/machine/mvcc/etcd-ranges.fixture.ts';
import { someEtcdRequest } from '../../../src/store/machine/some-request.fixture.ts';
import { serveEtcd } from '../../../src/store/server/etcd.ts';
import { FakeMember } from '../../../src/store/server/member/fake-member.fixture.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';

/** Number of batches, each with 20 requests. */
const BATCHES = 50;

function operationsIn(request: EtcdRequest): EtcdRequest[] {
  return request.type === 'txn' ? [...request.success, ...request.failure].flatMap(operationsIn) : [request];
}

/**
 * Returns whether a transaction would crash etcd: it deletes a key, and then puts it while keeping its value or lease.
 */
function crashesEtcd(operations: readonly EtcdRequest[]): boolean {
  return (
    operations.some((operation) => operation.type === 'delete' && operation.end[0] === 0) &&
    operations.some((operation) => operation.type === 'put' && (operation.ignoreValue || operation.ignoreLease))
  );
}

/** etcd leaves out the revision in the response of a transaction within another. */
function withoutNestedRevisions(response: object): object {
  if (!('responses' in response && Array.isArray(response.responses))) return response;
  const responses = response.responses.map((nested) =>
    nested.type === 'txn' ? withoutNestedRevisions({ ...nested, revision: 0 }) : nested,
  );
  return { ...response, responses };
}

describe('a real etcd', { skip: isEtcdMissing }, () => {
  let etcd: Etcd;
  before(async () => {
    etcd = await Etcd.start();
  });
  after(() => etcd.stop());

  /** Returns the response without the fields that identify the server, or the error. */
  async function outcome(client: TestClient, request: EtcdRequest): Promise<unknown> {
    const method = methodFor(request) as Method<EtcdRequest, ResponseHeader>;
    try {
      const { clusterId: _cluster, memberId: _member, round: _round, ...response } = await client.call(method, request);
      return withoutNestedRevisions(response);
    } catch (error) {
      if (error instanceof Error && 'code' in error && 'details' in error) return `${error.code}: ${error.details}`;
      throw error;
    }
  }

  it('etcd and Coterie give the same responses to every range and every sequence of requests', async (t) => {
    const server = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
    using theirs = new TestClient(etcd.address);
    using ours = new TestClient(server.address);
    t.after(() => server.close());
    const agree = async (request: EtcdRequest, origin: string): Promise<void> => {
      const [expected, answer] = await Promise.all([theirs, ours].map((client) => outcome(client, request)));
      // Versions of etcd differ in which invalid operation of a transaction they report first.
      if (request.type === 'txn' && typeof expected === 'string' && typeof answer === 'string') return;
      assert.deepEqual(answer, expected, `${origin}: ${inspect(request, { depth: 12, breakLength: 200 })}`);
    };
    for (const request of HISTORY) await agree(request, 'the history');
    const table = await tableOfRanges((request) => theirs.call(kvService.range, request));
    t.assert.fileSnapshot(table, ETCD_RANGES, { serializers: [String] });
    assert.equal(await tableOfRanges((request) => ours.call(kvService.range, request)), table);
    for (const request of otherRanges()) await agree(request, 'a range');
    const seed = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
    for (let batch = 0; batch < BATCHES; batch += 1) {
      const { revision } = await ours.call(kvService.range, RangeRequest.of({ key: Buffer.from('a') }));
      const requests = await fc.sample(someEtcdRequest(Math.max(0, revision - 25)), {
        numRuns: 20,
        seed: seed + batch,
      });
      for (const request of requests) {
        if (!crashesEtcd(operationsIn(request))) await agree(request, `SEED=${seed}, batch ${batch}`);
      }
    }
  });
});
