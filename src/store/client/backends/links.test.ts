import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Links } from './links.ts';

const BALANCER = 'balancer:1';
const MEMBERS = new Map(['a', 'b', 'c'].map((name) => [name, `${name}:1`]));

/** Opens links in virtual time. Each connection reaches the member that `world.next` describes when it is dialled. */
function openLinks(addresses: string[], next: object, login = null) {
  const timers = new Set<{ atMs: number; call: () => void }>();
  const after = (ms: number, call: () => void) => {
    const timer = { atMs: world.nowMs + ms, call };
    timers.add(timer);
    return () => timers.delete(timer);
  };
  const dial = (at: string, listener) => {
    const view = { clusterId: 1n, name: at[0], leader: null, round: 1, format: 11, members: MEMBERS, ...world.next };
    const resolved = Promise.withResolvers<void>();
    const channel = {
      ...{ view, dialledAtMs: world.nowMs, isOpen: true, isSilent: world.isSilent, resolved: resolved.promise },
      send: ([type]) => type === 'logIn' && after(1, () => listener.onMessages([['verdict', null]])),
      backlogBytes: 0,
      ping: () => {},
      close: () => {
        if (!channel.isOpen) return;
        channel.isOpen = false;
        listener.onClosed(false);
      },
    };
    const sendViews = (): void => {
      if (channel.isOpen && !channel.isSilent) listener.onMessages([['view', view]]);
      if (channel.isOpen) after(100, sendViews);
    };
    after(world.lookupMs, resolved.resolve);
    after(world.lookupMs + 1, sendViews);
    world.dials.push(channel);
    return channel;
  };
  const world = {
    ...{ nowMs: 0, lookupMs: 0, random: 0.5, next, isSilent: false, dials: [], lost: [], reconnected: [] },
    open: () => world.dials.filter(({ isOpen }) => isOpen),
    async run(ms: number): Promise<void> {
      for (const endMs = world.nowMs + ms; world.nowMs < endMs; world.nowMs += 25) {
        for (const timer of [...timers]) if (timer.atMs <= world.nowMs && timers.delete(timer)) timer.call();
        await setImmediate();
      }
    },
  };
  const links = new Links(
    { addresses, discover: false, transport: { dial, afterInBackground: after } },
    { clock: { now: () => world.nowMs, random: () => world.random, after }, login },
    {
      onMessage() {},
      onChange() {},
      onSilent() {},
      onOutdated() {},
      onClosed() {},
      onLost: (at) => world.lost.push(at),
      onReconnected: (at) => world.reconnected.push(at),
    },
  );
  links.open();
  return { links, world };
}

test('a member below format 10 is not used until its cluster has been upgraded', async () => {
  const { links, world } = openLinks(['a:1'], { format: 9 });
  const state = () => [links.protocol, links.reachable, links.isOutdated];
  await world.run(200);
  assert.deepEqual(state(), ['native', [], false], 'without a leader, it may have been left behind');
  world.dials[0].view.leader = 'a';
  await world.run(200);
  assert.deepEqual(state(), ['native', [], true]);
  assert.match(links.outdatedAt('a:1'), /has not finished its upgrade to release 0\.6 or later/);
  world.dials[0].view.format = 10;
  await world.run(200);
  assert.deepEqual([...state(), links.outdatedAt('a:1')], ['native', ['a'], false, null]);
});

test('a cluster is reported as too old only after the first dial of every member has finished', async () => {
  const { links, world } = openLinks(['a:1', 'b:1'], { leader: 'a', format: 9 });
  world.dials[1].isSilent = true;
  await world.run(200);
  assert.equal(links.isOutdated, false, 'b may be recent, and must not be reported as down');
  world.dials[1].close();
  assert.equal(links.isOutdated, true);
});

test('a member that reports a supported release is used regardless of its format version', async () => {
  for (const [release, reachable] of [
    ['0.11.0', ['a']],
    ['1.0.0', ['a']],
    ['0.9.0', []],
  ]) {
    const { links, world } = openLinks(['a:1'], { leader: 'a', format: 4, release });
    await world.run(200);
    assert.deepEqual(links.reachable, reachable, release);
  }
});

test('the three-second dial timeout starts after the DNS lookup, however slow that is', async () => {
  const { links, world } = openLinks(['a:1'], { leader: 'a' });
  await world.run(500);
  Object.assign(world, { lookupMs: 20_000, isSilent: true });
  world.dials[0].close();
  await world.run(22_900);
  assert.deepEqual([world.dials.length, world.open().length], [2, 1]);
  world.isSilent = false;
  await world.run(21_000);
  assert.deepEqual([world.dials.length, links.reachable], [3, ['a']]);
});

test('a connection to a leaderless member stays in use until another connection reports a leader', async () => {
  const { links, world } = openLinks([BALANCER], { name: 'a' });
  world.next = { name: 'b' };
  await world.run(5_000);
  assert.deepEqual([links.reachable, world.dials[0].isOpen, world.open().length], [['a'], true, 2]);
  world.next = { name: 'c', leader: 'b' };
  await world.run(5_000);
  assert.deepEqual([links.reachable, world.open(), world.reconnected], [['c'], [world.dials.at(-1)], [BALANCER]]);
});

test('the redials of a long outage back off with jitter, and stop when it ends', async () => {
  for (const [random, lastDelayMs, dialsMax] of [
    [0, 2_500, 29],
    [1, 5_000, 17],
  ]) {
    const { links, world } = openLinks([BALANCER], { name: 'a' });
    world.random = random;
    await world.run(60_000);
    const [before, last] = world.dials.slice(-2).map(({ dialledAtMs }) => dialledAtMs);
    assert.equal(last - before, lastDelayMs);
    assert.ok(world.dials.length <= dialsMax, `${world.dials.length} dials`);
    world.dials[0].view.leader = 'b';
    await world.run(200);
    const dials = world.dials.length;
    await world.run(10_000);
    assert.deepEqual([world.dials.length, world.open(), links.reachable], [dials, [world.dials[0]], ['a']]);
  }
});

test("without a leader, a client does not redial if it uses a member's own address or already reaches every member", async () => {
  for (const [addresses, next] of [
    [['a:1'], {}],
    [['a-tunnel:1', 'b-tunnel:1', 'c-tunnel:1'], {}],
    [[BALANCER], { name: 'a', members: new Map([['a', 'a:1']]) }],
  ]) {
    const { world } = openLinks(addresses, next);
    await world.run(10_000);
    assert.equal(world.dials.length, addresses.length);
  }
});

test('a client redials an address that all members advertise, or whose member has no cluster yet', async () => {
  const members = new Map(['a', 'b', 'c'].map((name) => [name, BALANCER]));
  for (const first of [{ members }, { clusterId: 0n }]) {
    const { links, world } = openLinks([BALANCER], { name: 'a', ...first });
    await world.run(100);
    world.next = { name: 'b', leader: 'b' };
    await world.run(1_000);
    assert.deepEqual(links.reachable, ['b']);
  }
});

test("a connection is not replaced by one to another cluster's leader", async () => {
  const { links, world } = openLinks([BALANCER], { name: 'a' });
  world.next = { name: 'b', leader: 'b', clusterId: 2n };
  await world.run(10_000);
  assert.deepEqual([links.reachable, world.reconnected], [['a'], []]);
});

test('closing the connections stops the search for a leader', async () => {
  const { links, world } = openLinks([BALANCER], { name: 'a' });
  await world.run(2_000);
  links.close();
  await world.run(10_000);
  assert.deepEqual(world.open(), []);
});

test('a lost connection and its reconnect are reported, but a redial to renew the auth token is not', async () => {
  const { links, world } = openLinks(['a:1'], { leader: 'a' }, { token: async () => 'token', invalidate: () => true });
  await world.run(500);
  links.renew('invalidToken', links.renewals);
  await world.run(500);
  assert.deepEqual([world.dials.length, links.reachable, world.lost, world.reconnected], [2, ['a'], [], []]);
  world.dials[1].isSilent = true;
  await world.run(5_000);
  assert.deepEqual([links.reachable, world.lost, world.reconnected], [['a'], ['a:1'], ['a:1']]);
});

test('a login that has timed out is not reported as a reconnect, which would discard its gRPC channel', async () => {
  const logins = [() => Promise.reject(new Error('timed out during the lookup')), async () => 'token'];
  const { links, world } = openLinks(['a:1'], { leader: 'a' }, { token: () => logins.shift()() });
  await world.run(1_000);
  assert.deepEqual([world.dials.length, links.reachable, world.reconnected], [2, ['a'], []]);
});
