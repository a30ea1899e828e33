import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { runRecorded } from '../../../cli/recorded-terminal.fixture.ts';
import { UnknownOutcomeError } from '../../client/kv/errors.ts';
import { serveMember } from '../../server/served.fixture.ts';
import { SurvivorConnections } from './survivors.ts';

test('discovery finds a surviving node that loses its quorum during the login', async (t) => {
  await using served = await serveMember();
  for (const line of ['user add root', 'user grant root root', 'auth enable']) {
    const args = [...line.split(' '), `--endpoints=${served.address}`];
    const { code, stderr } = await runRecorded(args, { input: async () => 'secret' });
    assert.equal(code, 0, stderr);
  }
  const call = served.member.call.bind(served.member);
  let hasFailed = false;
  t.mock.method(served.member, 'call', async (request, options) => {
    if (request.action !== 'logIn' || hasFailed) return call(request, options);
    hasFailed = true;
    throw new UnknownOutcomeError('the leader did not respond before the timeout');
  });

  await using survivors = new SurvivorConnections({ user: 'root', password: 'secret' });
  const states = await survivors.discover([served.address]);

  assert(hasFailed);
  assert.deepEqual(
    states.map(({ node }) => node),
    ['a'],
  );
});

test("discovery reports each endpoint's error if no endpoint responds", async () => {
  const [port] = await freePorts(1);
  await using survivors = new SurvivorConnections({});
  await assert.rejects(survivors.discover([`127.0.0.1:${port}`]), {
    code: 'unavailable',
    message: new RegExp(`^no endpoint responded .*127.0.0.1:${port}: cannot connect.*start the surviving nodes first`),
  });
});
