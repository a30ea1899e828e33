// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { after, before, describe, it, mock } from 'node:test';
import { connect } from '../../../../exports/coterie.ts';
import { clusterStatus } from '../../../admin/status.ts';
import { authService, Credentials } from '../../../api/auth_pb.ts';
import { fromByteString as bytes } from '../../../api/byte-string.ts';
import { AuthRequest } from '../../../api/command_pb.ts';
import { Empty } from '../../../api/header_pb.ts';
import { maintenanceService } from '../../../api/maintenance_pb.ts';
import { GrpcEndpoint } from '../../../client/backends/grpc-endpoint.ts';
import { connectBackend } from '../../../client/connection.ts';
import { put } from '../../../machine/requests.ts';
import { LONG_TIMEOUT, type Served, serveMember } from '../../served.fixture.ts';
import { TestClient } from '../../transport/grpc/test-client.fixture.ts';
import { hashPassword } from './passwords.ts';

const NO_LEADER = { details: 'etcdserver: no leader' };
const root = (password: string) => ({ user: 'root', password, ...LONG_TIMEOUT });

/** A member whose root user has this password, or that has no authentication. */
async function serveWith(password: string | null): Promise<Served> {
  const served = await serveMember();
  if (password === null) return served;
  const hash = await hashPassword(password, '');
  for (const change of [
    { action: 'addUser', user: 'root', hash },
    { action: 'grantRole', user: 'root', role: 'root' },
    { action: 'enable' },
  ] as const)
    await served.member.call(AuthRequest.of(change), LONG_TIMEOUT);
  return served;
}

// A partitioned member has stale users and tokens, and cannot catch up. The test simulates it with a separate store.
describe('a partitioned member', () => {
  const healthy = new Map<string | null, Served>();
  const cutOff = new Map<string | null, Served>();
  const at = (members: Map<string | null, Served>, password: string | null) => members.get(password)?.address ?? '';
  before(async () => {
    // On a slow machine, a healthy member must not seem to be unresponsive or without a leader.
    const { send } = GrpcEndpoint.prototype;
    mock.method(
      GrpcEndpoint.prototype,
      'send',
      function (this: GrpcEndpoint, ...[call, , signal]: Parameters<typeof send>) {
        return send.call(this, call, LONG_TIMEOUT.timeoutMs, signal);
      },
    );
    for (const password of [null, 'old', 'new']) {
      const served = await serveWith(password);
      served.member.catchUp = async () => true;
      healthy.set(password, served);
    }
    for (const password of [null, 'old']) {
      const served = await serveWith(password);
      served.member.catchUp = async () => false;
      cutOff.set(password, served);
    }
  });
  after(() => Promise.all([...healthy.values(), ...cutOff.values()].map((one) => one[Symbol.asyncDispose]())));

  for (const [what, outdated, current, options] of [
    ['an unchanged password', 'old', 'old', root('old')],
    ['a changed password', 'old', 'new', root('new')],
    ['a changed password with a line end', 'old', 'new', root('new\n')],
    ['authentication just enabled', null, 'new', root('new')],
    ['authentication just disabled', 'old', null, root('old')],
    ['authentication just disabled, and no user', 'old', null, LONG_TIMEOUT],
  ] as const) {
    it(`the client fails over from a partitioned member with ${what}`, async (t) => {
      const backend = connectBackend([at(cutOff, outdated), at(healthy, current)], options);
      t.after(() => backend.close());
      await backend.call(put(bytes(what), bytes('v')), undefined);
      await using store = connect(at(healthy, current), root(current ?? ''));
      assert.equal((await store.get(what))?.valueText, 'v');
    });
  }

  it('a partitioned member does not admit an old password while another member responds', async (t) => {
    const backend = connectBackend([at(cutOff, 'old'), at(healthy, 'new')], root('old'));
    t.after(() => backend.close());
    await assert.rejects(backend.status(undefined), { code: 'wrongPassword' });
  });

  it('a partitioned member still reports its status if no other member responds', async () => {
    for (const [known, given] of [
      ['old', 'old\n'],
      [null, 'old'],
    ] as const) {
      await using store = connect(at(cutOff, known), root(given));
      assert.equal((await store.status()).name, 'a');
    }
  });

  it('at a partitioned member, a password that it rejects gives "unavailable", while missing credentials give "noUser"', async () => {
    await using store = connect(at(cutOff, 'old'), root('new'));
    await assert.rejects(store.status(), { code: 'unavailable', message: /no leader.*rejects the password/ });
    await assert.rejects(clusterStatus([at(cutOff, 'old')], {}), { code: 'noUser' });
  });

  it('a partitioned member does not make the status of the other members fail', async () => {
    const [member] = await clusterStatus([at(cutOff, 'old'), at(healthy, null)], {});
    assert.equal(member?.address, at(healthy, null));
  });

  it("a partitioned member makes etcd's clients fail over to another member", async () => {
    using client = new TestClient(at(cutOff, 'old'));
    const logIn = (password: string) =>
      client.call(authService.authenticate, Credentials.of({ name: 'root', password }));
    const status = (token: string) => client.call(maintenanceService.status, Empty.of(), { token });
    await assert.rejects(logIn('new'), NO_LEADER);
    await assert.rejects(status('issued by another member'), NO_LEADER);
    await status((await logIn('old')).token);
    await logIn('old');
    await assert.rejects(logIn('old'), NO_LEADER); // the last token was not used here
    await status((await logIn('old')).token);
  });
});
