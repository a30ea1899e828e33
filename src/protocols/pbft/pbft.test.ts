import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedCount } from '../../../test/seeds.ts';
import { protocolNamed } from '../../cli/modules/protocol-named.ts';
import { protocolTrial, runSeeds, settingOf } from '../../lab/scenarios/index.ts';
import { finish } from '../../lab/scenarios/trial.ts';
import { violatedWith } from '../assumptions.suite.ts';
import { checked, showsItself } from '../entry.suite.ts';
import { violatedInSim } from '../simulated.fixture.ts';
import * as busyPrimary from './busy-primary.ts';
import { deploy, smallest } from './deployment.ts';
import { cluster, larger } from './index.ts';
import { BusyPrimary } from './liar.ts';
import { sign } from './messages.ts';
import { Replica } from './pbft.ts';

showsItself('pbft', {
  states: 'many',
  mistake: { violates: 'onePrepared', steps: 3 },
  breaksUnder: null,
});

test('a client that trusts one reply accepts a wrong result', async () => {
  const [violation] = (await checked('pbft/trusting-client')).violations;
  assert.equal(violation?.type === 'invariant' && violation.property, 'resultsAreCorrect');
});

test('seven replicas tolerate two faulty primaries in a row', async () => {
  const protocol = await protocolNamed('pbft/seven');
  const trial = protocolTrial(protocol, settingOf(protocol.scenario, protocol.name));
  assert.equal(finish(runSeeds(trial, { first: 1, count: seedCount(1, 3) })).end.type, 'holds');
});

test('the checker catches a replica that counts unsigned votes', async () => {
  class Credulous extends Replica {
    override onMessage(sender, { from, signature, ...body }) {
      const signed = signature === undefined ? sign(from, body) : { ...body, from, signature };
      super.onMessage(sender, from === undefined ? body : signed);
    }
  }
  assert.equal(await violatedWith('pbft', { nodes: smallest(Credulous) }), 'onePrepared');
});

test('a busy primary is deposed, unless every executed request restarts the view-change timer', () => {
  class Unfair extends Replica {
    override stopWaitingFor(digest) {
      super.stopWaitingFor(digest);
      this.stopTimer('impatient');
    }
  }
  const makeReplica = (replicas) => new Unfair(replicas);
  const nodes = deploy({
    replicas: [...'abcd'],
    faulty: ['a'],
    clients: { ann: ['tea'] },
    Faulty: BusyPrimary,
    makeReplica,
  });
  assert.equal(violatedInSim(busyPrimary.larger, 3), null);
  assert.equal(violatedInSim({ ...larger, nodes }, 3), 'timeoutIsNotPostponed');
});

test('three replicas are refused', () => {
  assert.throws(() => cluster(['a', 'b', 'c'], {}), { name: 'RangeError', message: /at least 4: got \[a, b, c\]/ });
});
