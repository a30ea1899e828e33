import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { address, MemoryStorage } from '../../../exports/kernel.ts';
import { reloadGroup, STATE_ROW, saveGroup } from '../formats/state.ts';
import { GroupMachine } from '../shard/machine.ts';
import { Participant } from './participant.ts';
import { locksConflict, singleKeySpan } from './read-write-set.ts';

const shared = (key) => ({ span: singleKeySpan(key), isExclusive: false });
const exclusive = (key) => ({ span: singleKeySpan(key), isExclusive: true });

function attemptOf(number, holder, locks) {
  const prepare = {
    type: 'prepare',
    requestId: { client: 'client', sequence: number, acknowledged: 0 },
    age: 0,
    authRevision: 0,
    body: new Uint8Array(1),
    attempt: { id: `${number}`, startRevision: 0, participantCount: 2, participants: [] },
    leaseReferences: [],
    conditions: [],
  };
  const vote = { number, compacted: 0, compares: [], counts: [], missingLeases: [], refusal: null };
  return { holder, age: 0, locks, sinceMs: 0, prepare, vote };
}

function createGroup() {
  const storage = new MemoryStorage();
  return { storage, group: new GroupMachine(storage, 2, address('a', 'router')) };
}

test('detected lock conflicts match a scan of all prepared attempts, also after a reload', async () => {
  const name = fc.constantFrom(...'abcdef'); // a key may equal the name of a holder
  const range = fc.record({ single: fc.constant(false), from: name, to: name });
  const span = fc.oneof({ arbitrary: name.map(singleKeySpan), weight: 6 }, range);
  const step = fc.record({
    action: fc.constantFrom('lock', 'lock', 'commit', 'drop', 'save', 'reload', 'replay'),
    holder: fc.constantFrom(...'fghijk'),
    locks: fc.array(fc.record({ span, isExclusive: fc.boolean() }), { maxLength: 3 }),
    pick: fc.nat(40),
  });
  const holds = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
    const { storage, group } = createGroup();
    const { participant } = group;
    for (const [number, { action, holder, locks, pick }] of steps.entries()) {
      const request = attemptOf(number, holder, locks);
      const all = [...participant.prepared.values()];
      assert.deepEqual(
        participant.conflictingHolders(request),
        all.filter((other) => other.holder === holder || locksConflict(locks, other.locks)),
      );
      const first = all.find((other) => other.vote.number <= pick && locksConflict(locks, other.locks));
      assert.equal(participant.firstConflict(locks, pick), first?.vote.number ?? null);

      const attempt = all[pick % all.length]?.prepare.attempt;
      if (action === 'lock') participant.lock(request);
      if (action === 'commit' && attempt) participant.commit(attempt.id, 0);
      if (action === 'drop' && attempt) participant.drop(attempt, 0);
      if (action === 'save') saveGroup(storage, group);
      if (action === 'reload') reloadGroup(storage, group);
      if (action === 'replay') participant.sharedCounts.clear(); // as restored from a recording of 0.8
    }
    for (const id of participant.prepared.keys()) participant.commit(id, 0);
    assert.deepEqual([participant.lockCounts.size, participant.sharedCounts.size], [0, 0]);
  });
  await fc.assert(holds, { seed: 1, numRuns: 300 });
});

test('the conflict check does not scan prepared transactions if a request overlaps them only in shared locks', (t) => {
  const participant = new Participant();
  participant.lock(attemptOf(1, 'first', [shared('index'), exclusive('orders/1')]));
  const scan = t.mock.method(participant.prepared, 'values');
  const request = attemptOf(2, 'second', [shared('index'), exclusive('orders/2')]);
  assert.deepEqual(participant.conflictingHolders(request), []);
  assert.equal(participant.mayChange(request.locks, 2), false);
  assert.equal(scan.mock.callCount(), 0);
});

test('the stored lock counts include shared locks, while the separate shared-lock counts are rebuilt on load', () => {
  const { storage, group } = createGroup();
  const range = { span: { single: false, from: 'c', to: 'd' }, isExclusive: false };
  group.participant.lock(attemptOf(1, 'holder', [shared('a'), exclusive('b'), range]));
  assert.deepEqual([...group.participant.lockCounts.keys()], ['holder', 'a', 'b', '']);
  saveGroup(storage, group);
  const row = Uint8Array.from(storage.get(STATE_ROW));
  group.participant.sharedCounts.clear();
  saveGroup(storage, group);
  assert.deepEqual(Uint8Array.from(storage.get(STATE_ROW)), row);
  reloadGroup(storage, group);
  assert.deepEqual(Object.fromEntries(group.participant.sharedCounts), { a: 1, '': 1 });
});
