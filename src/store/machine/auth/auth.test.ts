import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { Permission, PermissionType } from '../../api/auth_pb.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { AuthRequest, StoreRequest } from '../../api/command_pb.ts';
import { Compare } from '../../api/kv_pb.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeasesRequest,
  LeaseTimeToLiveRequest,
} from '../../api/lease_pb.ts';
import { StoreMachine } from '../machine.ts';
import { toGatewayMessage } from '../node.ts';
import { compact, increment, put, range, remove, txn } from '../requests.ts';
import { mergePermissions, permits } from './permissions.ts';
import { TRUSTED, toPrincipal, UNAUTHENTICATED } from './principal.ts';

const ANN = toPrincipal('ann');
const [BOTH, READ, WRITE, SECRET, ONE] = [bytes('both'), bytes('read'), bytes('write'), bytes('secret'), bytes('1')];
const LOGIN = AuthRequest.of({ action: 'logIn', user: 'ann', stamp: 1, hash: 'digest', ttlMs: 500 });

/**
 * Returns a store with auth enabled, in which user `ann` has a read, a write and a read-write permission on one key
 * each.
 */
function guarded(storage = new MemoryStorage()): StoreMachine {
  const machine = new StoreMachine(storage);
  const grant = (type: PermissionType, key: Uint8Array) =>
    ({ action: 'grantPermission', role: 'r', permission: Permission.of({ type, key }) }) as const;
  for (const change of [
    { action: 'addUser', user: 'ann' },
    { action: 'addRole', role: 'r' },
    { action: 'grantRole', user: 'ann', role: 'r' },
    ...[grant('readWrite', BOTH), grant('read', READ), grant('write', WRITE)],
    { action: 'addUser', user: 'root' },
    { action: 'grantRole', user: 'root', role: 'root' },
    { action: 'enable' },
  ] as const)
    assert.equal(ask(machine, TRUSTED, AuthRequest.of(change)), 'auth');
  return machine;
}

/** Executes a request as `principal`. Returns the response's type, or the error code. */
function ask(machine: StoreMachine, principal: string, request: StoreRequest): string {
  const message = toGatewayMessage(request, { principal });
  const answer = (() => {
    if (message.type === 'refused') return message;
    if (message.type === 'query') return machine.read(message.query);
    if (message.type === 'question') return machine.consult(message.question, 0);
    const executed = machine.apply(message.body, { slot: 1, timeMs: 0, principal });
    return machine.answer(message.body, executed?.outcome ?? [], principal);
  })();
  return answer.type === 'refused' ? answer.code : answer.type;
}

test('every key of a request is authorized: in compares, in both branches, at any depth, and for previous values', () => {
  const machine = guarded();
  const previous = { previous: true };
  const allowed = [
    range(READ),
    put(WRITE, ONE),
    remove(WRITE),
    put(BOTH, ONE, previous),
    txn([Compare.of({ key: READ })], []),
  ];
  const denied = [
    ...[range(WRITE), range(READ, { end: bytes('\0') }), range(SECRET, { stale: true, countOnly: true })],
    ...[
      put(READ, ONE),
      remove(READ),
      put(WRITE, ONE, previous),
      remove(WRITE, previous),
      remove(WRITE, { end: bytes('x') }),
    ],
    ...[txn([Compare.of({ key: WRITE })], []), txn([Compare.of({ key: READ, end: bytes('t') })], [])],
  ];
  for (const one of [...allowed, ...denied]) {
    for (const request of [one, txn([], [one]), txn([], [], [txn([], [txn([], [], [one])])])]) {
      assert.equal(ask(machine, ANN, request), allowed.includes(one) ? request.type : 'permissionDenied');
      assert.equal(ask(machine, UNAUTHENTICATED, request), 'noUser');
      assert.equal(ask(machine, toPrincipal('nobody'), request), 'permissionDenied');
      assert.equal(ask(machine, toPrincipal('root'), request), request.type);
    }
  }
  for (const request of [
    increment(WRITE, 1n),
    increment(READ, 1n),
    compact(1),
    AuthRequest.of({ action: 'disable' }),
  ]) {
    assert.equal(ask(machine, ANN, request), 'permissionDenied');
  }
});

test('a range is permitted if and only if each of its keys is covered by a permission', async () => {
  const span = fc.tuple(fc.integer({ min: 1, max: 8 }), fc.integer({ min: 1, max: 4 }));
  const keysOf = ([from, count]: [number, number]) => ({ key: Uint8Array.of(from), end: Uint8Array.of(from + count) });
  const each = ([from, count]: [number, number]) => Array.from({ length: count }, (_, at) => from + at);
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.constantFrom(...PermissionType), span)), span, (granted, asked) => {
      const rights = mergePermissions(granted.map(([type, keys]) => ({ type, ...keysOf(keys) })));
      const readable = granted.flatMap(([type, keys]) => (type === 'write' ? [] : each(keys)));
      const { key, end } = keysOf(asked);
      assert.equal(
        permits(rights, range(key, { end }), () => true),
        each(asked).every((one) => readable.includes(one)),
      );
    }),
  );
});

test('a user is denied access to a lease once a key outside their permissions is attached', () => {
  const machine = guarded();
  const id = 7n;
  const tie = put(BOTH, ONE, { lease: id });
  const uses = [
    tie,
    txn([], [tie]),
    LeaseKeepAliveRequest.of({ id }),
    LeaseTimeToLiveRequest.of({ id, keys: true }),
    LeasesRequest.of(),
  ];
  for (const request of [LeaseGrantRequest.of({ id }), ...uses]) assert.equal(ask(machine, ANN, request), request.type);
  ask(machine, TRUSTED, put(SECRET, ONE, { lease: id }));
  for (const request of [...uses, LeaseRevokeRequest.of({ id })])
    assert.equal(ask(machine, ANN, request), 'permissionDenied');
});

test('a write that is retried after its role was revoked is reported as executed, without the values it read', () => {
  const machine = guarded();
  ask(machine, TRUSTED, AuthRequest.of({ action: 'deleteRole', role: 'r' }));
  const answer = (previous: boolean) => machine.answer(StoreRequest.encode(put(BOTH, ONE, { previous })), [1, 1], ANN);
  assert.deepEqual([answer(false).type, answer(true).type], ['put', 'answerGone']);
});

test('users and tokens are persisted, and a token expires by the replicated clock', () => {
  const storage = new MemoryStorage();
  ask(guarded(storage), TRUSTED, LOGIN);
  const machine = new StoreMachine(storage);
  while (!machine.reload());
  const ann = machine.auth.tokens.principalOf('digest') ?? UNAUTHENTICATED;
  assert.deepEqual([ask(machine, ann, range(READ)), ask(machine, ann, range(SECRET))], ['range', 'permissionDenied']);
  assert.equal(machine.wakeAtMs(), 500);
  machine.wake({ slot: 2, timeMs: 500, principal: TRUSTED });
  while (!machine.reload());
  assert.equal(machine.auth.tokens.principalOf('digest'), undefined);
});

test('an old login is rejected after a password change, or after its user is deleted or recreated', () => {
  for (const actions of [['setPassword'], ['deleteUser'], ['deleteUser', 'addUser']] as const) {
    const machine = guarded();
    for (const action of actions) ask(machine, TRUSTED, AuthRequest.of({ action, user: 'ann' }));
    assert.equal(ask(machine, toPrincipal('ann', 1), put(BOTH, ONE)), 'invalidToken');
    assert.equal(ask(machine, TRUSTED, LOGIN), 'wrongPassword');
  }
});
