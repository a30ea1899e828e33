import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryStorage } from '../../exports/kernel.ts';
import { DEFAULT_LIMITS, type Limits } from '../options.ts';
import { Sessions } from './sessions.ts';

const sessionsWith = (limits: Partial<Limits>) => new Sessions(new MemoryStorage(), { ...DEFAULT_LIMITS, ...limits });
const at = (session: number, sequence: number, acknowledged = 0) => ({ session, sequence, acknowledged });
const never = (): never => assert.fail('it is executed again');

describe('sessions', () => {
  test('a retried command gets its stored result until the client acknowledges it', () => {
    const sessions = sessionsWith({});
    const id = sessions.open(0);
    const executed = { type: 'executed', outcome: [7] };
    assert.deepEqual(
      sessions.execute(at(id, 1), 0, () => [7]),
      executed,
    );
    assert.deepEqual(sessions.execute(at(id, 1), 0, never), executed);
    sessions.execute(at(id, 2, 1), 0, () => [8, 1]);
    assert.equal(sessions.bytes, 80, 'only the second is kept');
    assert.deepEqual(sessions.execute(at(id, 1), 0, never), { type: 'refused', reason: 'acknowledged' });
  });

  test('the longest idle session is evicted when there are too many sessions', () => {
    const sessions = sessionsWith({ sessionsMax: 3 });
    const [first, second] = [sessions.open(0), sessions.open(1), sessions.open(2)];
    sessions.execute(at(first, 1), 3, () => [1]);
    sessions.open(4);
    assert.equal(sessions.sessions.size, 3);
    assert.deepEqual(sessions.execute(at(second, 1), 5, never), { type: 'refused', reason: 'sessionExpired' });
    assert.equal(sessions.execute(at(first, 1), 5, never).type, 'executed');
  });

  test('the longest idle session is evicted when stored results exceed their limit, also after a restart', () => {
    const sessions = sessionsWith({ outcomeBytesMax: 10 * 72 });
    const [silent, busy] = [sessions.open(0), sessions.open(0)];
    for (let sequence = 1; sequence <= 5; sequence += 1) sessions.execute(at(silent, sequence), 1, () => [sequence]);
    for (let sequence = 1; sequence <= 6; sequence += 1) sessions.execute(at(busy, sequence), 2, () => [sequence]);
    assert.equal(sessions.bytes, 6 * 72);
    assert.equal(sessions.execute(at(silent, 1), 3, never).type, 'refused');
    sessions.save();
    const reloaded = new Sessions(sessions.storage, sessions.limits);
    reloaded.reload();
    assert.equal(reloaded.bytes, sessions.bytes);
    assert.deepEqual(reloaded.sessions, sessions.sessions);
  });
});
