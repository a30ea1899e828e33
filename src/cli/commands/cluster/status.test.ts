import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import type { StoreStatus } from '../../../exports/coterie.ts';
import type { Reachability } from '../../../store/api/member-status.ts';
import { type MemberReport, stateOf, viewOfAll } from '../../../store/health/cluster-view.ts';
import { checkCluster } from '../../../store/health/rules.ts';
import { put } from '../../../store/machine/requests.ts';
import { FakeMember } from '../../../store/server/member/fake-member.fixture.ts';
import { serveMember } from '../../../store/server/served.fixture.ts';
import { Arguments } from '../../arguments.ts';
import { describeFindings } from '../../output/findings.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

type State = (Partial<StoreStatus> & Partial<Pick<MemberReport, 'lag' | 'learner' | 'seesQuorum'>>) | null;

function described(...states: State[]): string {
  const members = states.map((state, at): MemberReport => {
    const name = 'abcdef'.charAt(at);
    const status = state && { ...new FakeMember().status(), name, ...state };
    return {
      name,
      address: `${name}:2379`,
      peerAddress: '',
      learner: state?.learner ?? false,
      lag: state?.lag ?? 0,
      seesQuorum: state?.seesQuorum ?? false,
      state: status === null ? 'silent' : stateOf(status),
      status,
    };
  });
  const suggest = new SuggestedCommands(new Arguments([], new Map()));
  return describeFindings(checkCluster(viewOfAll(members, Date.now(), suggest)));
}

test('status reports each problem, the affected member and the remedy', () => {
  assert.equal(described({}, { lag: 5 }, {}), '');
  assert.match(described(null, {}, {}), /from a; one more failure stops.*--join b:2379 --replace a/s);
  assert.match(described({}, {}, {}, {}, null), /from e; 1 more may fail/);
  assert.match(
    described({ leader: null }, null, null, { learner: true }),
    /from b, c; a, d see no quorum.*The others may have one. Check b, c .*lost-quorum.md\n$/s,
  );
  assert.match(described({}, {}, { leader: null, lag: 500 }), /no leader is known to c.*c by 500 revisions/s);
  assert.match(described({ isFull: true }), /writes are rejected.*After the deletes.*compact --all/s);
  assert.match(described({ quotaBytes: 100, storageBytesInUse: 111 }), /^problem: .* the quota is reached.*disarm/s);
  const fullDisk = described({ isFull: true, disk: { freeBytes: 1, totalBytes: 1e9, isLow: true } });
  assert.match(fullDisk, /writes are rejected: the disks are full\b.*compact --all/s);
  assert.doesNotMatch(fullDisk, /quota|disarm/);
  assert.match(described({}, {}, { version: '0.5.0', leader: null, lag: 500 }), /^problem: unsupported release/);
  assert.match(
    described({ damagedReplicas: [{ group: 2, isServing: false }] }, {}, {}),
    /^problem: a row on the disk of .*group 2.* is damaged.*member salvage/s,
  );
  assert.match(described({ storageBytesInUse: 90, quotaBytes: 100 }), /^note: 90% of the quota/);
  assert.match(described({ storageBytes: 1e9 }, {}), /^note: the files of a .*note: 2 voters/s);
});

test('status blames the stalled disk of a self-isolated member, and excludes it from fault tolerance', () => {
  const stalledDisks = [{ member: 'c', stalledMs: 12_000, isCutOff: true }];
  const sick = { stalledDisks, leader: null, lag: 500 };
  const finding = described({ stalledDisks }, {}, sick);
  assert.match(
    finding,
    /^problem: the disk of c has held up writes for 12 s, so c .*; one more failure stops writes\n/,
  );
  assert.doesNotMatch(finding, /leader|network|lagging/);
  assert.match(described({}, {}, sick, {}, {}), /; 1 more may fail/);
  assert.match(described({}, null, sick), /too few voters have a working disk/);
  assert.doesNotMatch(described({}, {}, { ...sick, groups: 3, leaderlessGroups: 3 }), /no leader/);
});

/** The state of a member that serves reads, and reports the reachability of the others. */
function reaching(others: Record<string, Reachability>): State {
  const [self] = new FakeMember().status().members;
  const members = Object.entries(others).map(([name, reachability]) => ({ ...self, name, reachability }));
  return { seesQuorum: true, members };
}

test('status advises no recovery or replacement for members that only the CLI cannot reach', () => {
  const [all, withoutC] = [
    reaching({ b: 'reachable', c: 'reachable' }),
    reaching({ b: 'reachable', c: 'unreachable' }),
  ];
  const etcd = { seesQuorum: true, version: undefined, etcdVersion: '3.4.23' };
  for (const [text, expected] of [
    [described(all, null, null), /^problem: b, c are not reachable from here, but the cluster has a quorum/],
    [described({ ...all, groups: 3 }, null, null), /^problem: b, c are not reachable from here, but/],
    [described(all, all, null), /^problem: c is not reachable from here, but/],
    [described(withoutC, all, null), /^problem: c is not reachable from here, but/],
    [described(withoutC, null, null), /has a quorum\s+a cannot reach c either/],
    [described(etcd, etcd, null), /^problem: c is not reachable from here, but/],
  ] as const) {
    assert.match(text, expected);
    assert.doesNotMatch(text, /no quorum|lost|recover|replace|Restart/);
  }
});

test('status does not report a member as down if another member reaches it', () => {
  assert.doesNotMatch(described(reaching({ c: 'unreachable' }), reaching({ c: 'reachable' }), null), /is running/);
});

test('status advises replacing a member only if a majority cannot reach it, and counts reachable members', () => {
  const view = reaching({ d: 'reachable', e: 'unreachable' });
  assert.match(described(view, view, view, null, null), /from e; 1 more may fail.*--replace e.*d is not reachable/s);
});

test('status suggests no recovery command, because a member without a quorum may just be partitioned', () => {
  const cutOff = { leader: null, groups: 3, leaderlessGroups: 3 };
  for (const text of [
    described({ leader: null }, null, null),
    described(cutOff, null, null),
    described(cutOff, {}, {}),
  ]) {
    assert.match(text, /a sees.*may have (one|a quorum)/s);
    assert.doesNotMatch(text, /force-new-cluster|recover|replace/);
  }
});

test('a voter that is low on disk space does not count toward fault tolerance', () => {
  const low = { disk: { freeBytes: 2e6, totalBytes: 1e9, isLow: true } };
  assert.match(described(low, {}, {}), /^note: a \(2.0 MB free\) is low on disk space: writes need a majority/);
  assert.match(described(low, {}, {}, {}, null), /from e; one more failure stops writes/);
  assert.match(described(low, {}, null), /from c; too few of the others have disk space/);
  assert.match(described({}, {}, {}, {}, { ...low, learner: true }, null), /from f; 1 more may fail/);
  assert.match(described({ ...low, groups: 3 }, {}, {}), /^note: a .* each group with a replica there.* shards\n$/s);
  // A member's own disk report is more recent than its peer's report about it.
  const leader = { otherDisks: [{ member: 'b', freeBytes: 2e6, isLow: true }] };
  assert.equal(described(leader, { disk: { ...low.disk, isLow: false } }, {}), '');
});

test('the free-disk column comes after the older columns, which scripts select by position', async (t) => {
  await using served = await serveMember({ directory: temporaryDirectory(t) });
  await served.member.call(put(Buffer.of(1), Buffer.of(1)));
  const { stdout } = await runRecorded(['status', '--endpoints', served.address]);
  assert.match(stdout, /^MEMBER .* SIZE +VERSION +FREE DISK\na .* MB +\d+\.\d+\.\S+ +[\d.]+ .B\n/);
});

test('status names the shards that cannot take a write, and the nodes that cause it', () => {
  const groups = (isFull, length) => Array.from({ length }, (_, at) => ({ group: 3 + at, isFull, nodes: ['d', 'e'] }));
  const full = described({}, { groups: 9, isFull: true, unwritableGroups: groups(true, 7) }, {});
  assert.match(full, /^problem: writes are rejected in group 3 \(d, e low on disk space\), group 4 .* and 2 more/);
  assert.doesNotMatch(full, /quota/);
  const down = { groups: 9, leaderlessGroups: 1, unwritableGroups: groups(false, 1) };
  assert.match(described(down, {}, {}), /no leader in 1 of 9 groups.*group 3 \(d, e not responding\)/);
});

test('status reports under-replicated groups, as a problem if the nodes could hold more replicas', () => {
  const sharded = { groups: 3, underReplicatedGroups: 1, replicationFactor: 3 };
  assert.match(described(sharded, {}, {}), /^problem: fewer than 3 replicas in 1 of 3 groups.*shards set --moves 8/s);
  assert.match(described(sharded, {}), /^note: fewer than 3 replicas in 1 of 3 groups.*--join a:2379/s);
  const learner = { learner: true };
  assert.match(described({ groups: 3 }, learner, learner), /^problem: the core has only 1 of 3 voters.*--moves 8/s);
});

test('status detects endpoints of two clusters, even if their members have the same name', async () => {
  await using one = await serveMember();
  await using other = await serveMember();
  for (const { member } of [one, other]) await member.call(put(Buffer.of(1), Buffer.of(1)));
  const { code, stdout } = await runRecorded(['status', '--json', '--endpoints', `${one.address},${other.address}`]);
  assert.deepEqual([code, JSON.parse(stdout).findings[0].code], [1, 'severalClusters']);
});

test('doctor reports what is too slow, with measurements, and cleans up after itself', async (t) => {
  const directory = temporaryDirectory(t);
  await using served = await serveMember({ peerAddress: { host: '127.0.0.1', port: 1 } });
  await served.member.call(put(Buffer.of(1), Buffer.of(1)));
  let nowMs = Math.ceil(performance.now());
  t.mock.method(performance, 'now', () => {
    if (new Error().stack?.includes('timeOf')) nowMs += 100;
    return nowMs;
  });
  const { code, stdout } = await runRecorded([
    'doctor',
    '--data',
    join(directory, 'new'),
    '--endpoints',
    served.address,
  ]);
  assert.match(stdout, /problem: disk: write 4 KiB and sync: 100.00 ms, but should be <= 10 ms/);
  assert.match(stdout, /^disk: write 32 MB and sync +320 MB\/s/m);
  assert.doesNotMatch(stdout, /problem: disk: write 32 MB/);
  assert.match(stdout, /problem: network: call a at .* should be <= 50 ms/);
  assert.match(stdout, /problem: cannot reach a at 127.0.0.1:1:/);
  assert.deepEqual([code, readdirSync(directory)], [1, []]);
});
