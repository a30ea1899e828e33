/**
 * For each health finding: a real cluster state that causes it, and what `status`, `doctor`, the pages and the log must
 * report.
 */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { eventually } from '../../../test/support/until.ts';
import { runRecorded } from '../../cli/recorded-terminal.fixture.ts';
import { connect } from '../../exports/coterie.ts';
import { DAY_MS } from '../../kernel/duration.ts';
import { escapeHtml } from '../../kernel/html/page.ts';
import { examineCluster } from '../admin/doctor.ts';
import type { MemberStatus } from '../api/member-status.ts';
import { consoleForAll, listen, send } from '../console/console.fixture.ts';
import { put } from '../machine/requests.ts';
import { LONG_TIMEOUT, type Served } from '../server/served.fixture.ts';
import { joinAddress, viewOfMember } from './cluster-view.ts';
import { type Finding, suggestionsAt } from './finding.ts';

/** The places that report findings besides `status`. Member `a` serves the pages and writes the log. */
export type Reporter = 'doctor' | 'page' | 'mounted console' | 'log';

export interface State {
  /** The level and code of the only finding, and the start of its text. */
  readonly finding: `${Finding['level']} ${string}: ${string}`;
  /** The members' names. Default: a, b and c. */
  readonly names?: readonly string[];
  readonly stopped?: readonly string[];
  /** Replaces fields in the status of each member. */
  readonly fields?: (status: MemberStatus) => Partial<MemberStatus> | false;
  /** The reporters that cannot observe this state, and must report nothing. */
  readonly unknownTo?: readonly Reporter[];
  /** The remedy expected from reporters that see only member `a`'s view. Default: the same as from `status`. */
  readonly remedyOfMember?: RegExp;
  /** The expected log fields. Default: the event `finding`. */
  readonly logged?: object;
  /** Whether release 0.10 lacks the status fields that this finding needs. */
  readonly isNew?: true;
}

const SHARDED = { groups: 4, leaderlessGroups: 0 };
const BACKUP = { to: 's3://bucket', revision: 7, lagMs: 0, error: null, lastFullBackupAtMs: null };
const CORRUPT = [{ member: 'c', group: 0, isQuarantined: true }];
const [SOON_MS, PAST_MS] = [Date.now() + 5.5 * DAY_MS, Date.now() - DAY_MS];

export const STATES: readonly State[] = [
  {
    finding: "problem corrupt: CORRUPT alarm: the data on c differs from the majority's",
    fields: () => ({ corruptReplicas: CORRUPT }),
    logged: { event: 'corrupt', replicas: CORRUPT },
  },
  {
    finding: 'problem damagedRow: a row on the disk of a is damaged',
    fields: ({ name }) => name === 'a' && { damagedReplicas: [{ group: 0, isServing: true }] },
  },
  {
    finding: 'problem diskStalled: the disk of c has held up writes for 12 s, so c has cut itself off',
    fields: () => ({ stalledDisks: [{ member: 'c', stalledMs: 12_000, isCutOff: true }] }),
    logged: { event: 'peerDiskStalled', peer: 'c' },
  },
  {
    finding: 'problem noAnswer: no response from c; one more failure stops the store',
    stopped: ['c'],
    remedyOfMember:
      /^Check whether c is running, and read its log.\sThis is the view of a.* coterie status --endpoints \S+$/,
  },
  { finding: 'problem noQuorum: no response from b, c; a sees no quorum', stopped: ['b', 'c'] },
  {
    finding: 'problem noLeader: no leader is known to a',
    fields: ({ name }) => name === 'a' && { leader: null, leaderId: 0n },
  },
  {
    finding: 'problem lagging: lagging behind: c by 101 revisions',
    fields: ({ name }) => ({ revision: name === 'c' ? 2 : 103 }),
    unknownTo: ['mounted console'],
  },
  { finding: 'problem restoring: a restore has not finished', fields: () => ({ isRestoring: true }) },
  { finding: 'problem recovering: a disaster recovery has not finished', fields: () => ({ isRecovering: true }) },
  {
    finding: 'problem blockedTransfer: the split of group 2 is blocked',
    fields: () => ({ ...SHARDED, blockedTransfers: ['the split of group 2 is blocked'] }),
  },
  {
    finding: 'problem leaderlessGroups: no leader in 1 of 4 groups, as a sees it',
    fields: () => ({ ...SHARDED, leaderlessGroups: 1, unwritableGroups: [{ group: 2, isFull: false, nodes: ['c'] }] }),
  },
  {
    finding: 'problem noSpace: writes are rejected in group 2 (c low on disk space)',
    fields: () => ({ ...SHARDED, isFull: true, unwritableGroups: [{ group: 2, isFull: true, nodes: ['c'] }] }),
  },
  { finding: 'problem noSpace: writes are rejected: the disks are full', fields: () => ({ isFull: true }) },
  { finding: 'note nearQuota: 81% of the quota', fields: () => ({ quotaBytes: 100, storageBytesInUse: 81 }) },
  {
    finding: 'problem fewCoreVoters: the core has only 2 of 3 voters',
    fields: ({ members }) => ({
      ...SHARDED,
      members: members.map((each) => ({ ...each, learner: each.name === 'c' })),
    }),
  },
  {
    finding: 'problem underReplicated: fewer than 3 replicas in 1 of 4 groups',
    fields: () => ({ ...SHARDED, underReplicatedGroups: 1, replicationFactor: 3 }),
  },
  {
    finding: 'note underReplicated: fewer than 5 replicas in 4 of 4 groups',
    fields: () => ({ ...SHARDED, underReplicatedGroups: 4, replicationFactor: 5 }),
  },
  {
    finding: 'note nearLeaseLimit: the store has 80,000 of at most 100,000 leases',
    fields: () => ({ leases: 80_000 }),
    logged: { event: 'nearLeaseLimit', leases: 80_000 },
  },
  {
    finding: 'problem tooManyLeases: the store has 100,000 of at most 100,000 leases',
    fields: () => ({ leases: 100_000 }),
    logged: { event: 'nearLeaseLimit', leases: 100_000 },
  },
  {
    finding: 'problem unsupportedRelease: unsupported release: a runs 0.9.0',
    fields: ({ name }) => name === 'a' && { version: '0.9.0' },
  },
  {
    finding: 'note lowDisk: c (12.0 MB free) is low on disk space',
    fields: ({ name }) =>
      name === 'c'
        ? { disk: { freeBytes: 12e6, totalBytes: 1e9, isLow: true } }
        : { otherDisks: [{ member: 'c', freeBytes: 12e6, isLow: true }] },
  },
  {
    finding: 'note certificateExpiring: the client certificate of a expires in 5 days',
    fields: ({ name }) => name === 'a' && { certificates: [{ kind: 'client', expiresAtMs: SOON_MS }] },
    logged: { event: 'certificateExpiring', kind: 'client', expiresAtMs: SOON_MS },
  },
  {
    finding: 'problem certificateExpired: the peer certificate of c expired on',
    fields: ({ name }) => name === 'c' && { certificates: [{ kind: 'peer', expiresAtMs: PAST_MS }] },
    unknownTo: ['mounted console'],
  },
  {
    finding: 'note backupFailing: the continuous backup to s3://bucket is failing',
    fields: ({ name }) => name === 'a' && { backup: { ...BACKUP, error: 'got <b>403' } },
  },
  {
    finding: 'note backupLagging: the continuous backup to s3://bucket is lagging',
    fields: ({ name }) => name === 'a' && { backup: { ...BACKUP, lagMs: 301_000 } },
  },
  {
    finding: 'note leaderDomainAbsent: no voter can lead in the leader domain "east"',
    fields: ({ name }) => name === 'a' && { absentLeaderDomain: 'no voter can lead in the leader domain "east"' },
    logged: { event: 'leaderDomainAbsent' },
    isNew: true,
  },
  {
    finding: 'note mostlyHistory: history is most of the store: old revisions take about 20 MB (66%)',
    names: ['a'],
    fields: () => ({ keepHistory: undefined, isMostlyHistory: true, historyBytes: 2e7, storageBytesInUse: 3e7 }),
    logged: { event: 'mostlyHistory', bytes: 2e7 },
  },
  {
    finding: 'note fragmented: the files of a are mostly unused space',
    fields: ({ name }) => name === 'a' && { storageBytes: 1e9 },
    unknownTo: ['log'],
  },
  { finding: 'note evenVoters: 2 voters tolerate no more failures than 1', names: ['a', 'b'] },
];

/** Brings a healthy cluster into `state`. Its members report that through their real services and monitors. */
export async function enter(t: TestContext, state: State, cluster: readonly Served[]): Promise<void> {
  const [a] = cluster;
  await a.member.call(put(Buffer.of(1), Buffer.of(1)), LONG_TIMEOUT);
  await eventually(async () => {
    const { code, stdout } = await runRecorded(['status', '--json', '--endpoints', a.address]);
    return code === 0 && new Set(JSON.parse(stdout).members.map(({ revision }) => revision)).size === 1;
  });
  // A problem is logged once, and its remedy has an address only if the member has advertised one by then.
  await eventually(() => joinAddress(viewOfMember(a.member.status(), Date.now())) === a.address);
  for (const served of cluster) {
    const { member, monitor } = served;
    if (state.stopped?.includes(member.name)) await served[Symbol.asyncDispose]();
    const [status, machine] = [member.status.bind(member), monitor.sources.machine];
    member.status = () => ({ ...status(), ...state.fields?.(status()) });
    t.mock.method(member, 'checkHistory', async () => member.status().isMostlyHistory);
    const versions = () => ({ value: { revision: member.status().revision } });
    Object.assign(monitor.sources, { machine: () => Object.create(machine(), { versions: versions() }) });
  }
}

/** Returns the finding of `coterie status`, which the other reporters must repeat. */
export async function assertStatus(state: State, { address }: Served): Promise<Finding> {
  const summary = ({ level, code, what }: Finding): string => `${level} ${code}: ${what}`;
  const { code, stdout } = await runRecorded(['status', '--json', '--endpoints', address]);
  const { findings } = JSON.parse(stdout);
  assert.deepEqual(
    findings.map((finding) => summary(finding).slice(0, state.finding.length)),
    [state.finding],
  );
  assert.deepEqual(Object.keys(findings[0]), ['level', 'code', 'what', 'remedy']);
  assert.equal(code, findings[0].level === 'problem' ? 1 : 0);
  return findings[0];
}

export async function assertDoctor(expected: Finding, { address }: Served): Promise<void> {
  const findings: Finding[] = [];
  for await (const result of examineCluster([address], {}, suggestionsAt(address))) {
    if (!('level' in result)) break;
    findings.push({ level: result.level, code: result.code, what: result.what, remedy: result.remedy });
  }
  assert.deepEqual(findings, [expected]);
}

/** Returns the URL of a console that is mounted on a client of this member. */
export function mountConsole(t: TestContext, { address }: Served): Promise<string> {
  const store = connect(address, { ...LONG_TIMEOUT, discover: false });
  t.after(() => store.close());
  return listen(t, consoleForAll(store));
}

export async function assertPage(state: State, expected: Finding, reporter: Reporter, url: string): Promise<void> {
  const { markup } = await send(url);
  const pattern = /(?:<h1 class="wrong">✕ |<li class="warning( note)?">(?:Note: )?<b>)([^<]*)<.*?"remedy">([^<]*)/gs;
  const shown = [...markup.matchAll(pattern)];
  if (state.unknownTo?.includes(reporter)) return assert.deepEqual(shown, []);
  assert.deepEqual(
    shown.map(([, isNote, what]) => [isNote ? 'note' : 'problem', what.toLowerCase()]),
    [[expected.level, escapeHtml(expected.what).toLowerCase()]],
  );
  if (state.remedyOfMember) assert.match(shown[0][3], state.remedyOfMember);
  else assert.equal(shown[0][3], escapeHtml(expected.remedy));
}

/** Retries assertions until the members have noticed the state. On timeout, fails with the last assertion error. */
export async function settled<Result>(check: () => Promise<Result>): Promise<Result> {
  const untilMs = Date.now() + 30_000;
  const attempt = async () => ({ result: await check() });
  const { result } = await eventually(() => attempt().catch((error) => Date.now() > untilMs && Promise.reject(error)));
  return result;
}
