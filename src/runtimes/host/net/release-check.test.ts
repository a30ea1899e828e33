import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VERSION } from '../../../kernel/version.ts';
import { FORMAT } from '../directory/format.ts';
import { EMPTY_HISTORY } from '../directory/incarnations.ts';
import { checkHandshake, decodeGreeting, encodeGreeting, helloTo, SAME_NAME } from './handshake.ts';

const localNode = (node: string) => ({ node, names: { cluster: 'test', clusterId: '1' }, history: EMPTY_HISTORY });

/** Returns the decision of node a on a handshake of node b with these fields. */
function decide(fields: object, { format = FORMAT, isRemoved = false } = {}) {
  const greeting = decodeGreeting(encodeGreeting({ ...helloTo('a', localNode('b'), null), ...fields }));
  const record = { isPeer: !isRemoved, isRemoved, endpoints: [], lastSeen: null };
  const handshake = { type: 'handshake', greeting, expected: null, needsProof: false };
  return checkHandshake({ ...localNode('a'), format }, handshake, { recordOf: () => record });
}

test('a handshake names its release', () => {
  assert.equal(decide({}).hello.release, VERSION);
});

test('the previous release and later ones are admitted', () => {
  for (const release of [undefined, '0.10.3', '0.12.0', '1.0.0']) assert.equal(decide({ release }).type, 'accept');
});

test('a peer with too old a release gets a non-final refusal, so that it retries', () => {
  for (const [fields, release] of [
    [{ release: undefined, format: undefined }, '0.6 or earlier'],
    [{ release: undefined, format: 10 }, '0.6 or earlier'],
    [{ release: '0.9.1' }, '0.9.1'],
  ]) {
    assert.deepEqual(decide(fields), {
      type: 'refuse',
      reason: `node "b" runs release ${release}, but node "a" runs ${VERSION}, which needs 0.10 or later: upgrade node "b" to ${VERSION}`,
      verdict: null,
      isOutdated: true,
    });
  }
});

test("a supported release is refused if it cannot read the cluster's format", () => {
  const { reason, verdict } = decide({ release: undefined, format: 11 }, { format: 12 });
  assert.match(reason, /^node "b" reads formats up to 11, but the cluster of node "a" has format 12: upgrade node "b"/);
  assert.equal(verdict, null);
  assert.equal(decide({ format: 12 }, { format: 12 }).type, 'accept');
});

test('an outdated node is still told that it was removed, and a probe that its name is taken', () => {
  const unnamed = { release: undefined, format: undefined };
  assert.equal(decide(unnamed, { isRemoved: true }).verdict, 'removed');
  assert(decide({ ...unnamed, from: 'a' }).reason.startsWith(SAME_NAME));
});
