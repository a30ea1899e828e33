import assert from 'node:assert/strict';
import { test } from 'node:test';
import { possibleAddresses } from './instance-names.ts';

/** Lists where each member is dialed. These are also the hosts whose certificates may claim its name. */
function places(members: string[], instances: string[]) {
  const addresses = new Map(instances.map((name) => [name, name]));
  return members.map((member) => possibleAddresses(member, members, addresses).join(' '));
}

test('a member is dialed only at the instance that has its name', () => {
  assert.deepEqual(places(['a', 'b.2', 'c', 'c.10'], ['a', 'b', 'c']), ['a', 'b', 'c', 'c']);
  assert.deepEqual(places(['a', 'b'], ['a', 'b', 'c']), ['a', 'b']);
  assert.deepEqual(places(['web.1', 'web.2.2'], ['web.1', 'web.2']), ['web.1', 'web.2']);
});

test('a member whose name matches no instance is dialed at the instance whose name matches no member', () => {
  assert.deepEqual(places(['a', 'y', 'z'], ['x', 'y', 'z']), ['x', 'y', 'z']);
  assert.deepEqual(places(['a', 'a.2', 'c'], ['a', 'b', 'c']), ['a b', 'a b', 'c']);
});
