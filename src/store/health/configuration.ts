/** The rules about how a cluster is set up: its releases, voters, replicas, leader domain and certificates. */
import { isSupportedRelease, OLDEST_SUPPORTED_RELEASE, VERSION } from '../../kernel/version.ts';
import { describeExpiry, expiresSoon } from '../api/calls/member-warnings.ts';
import { CORE_VOTERS_MIN } from '../api/shard.ts';
import { type ClusterView, isSharded, joinAddress, listNames, namesOf, votersOf } from './cluster-view.ts';
import { type Finding, note, problem } from './finding.ts';

const THIS_RELEASE = VERSION.split('.').slice(0, 2).join('.');

/**
 * Reports members that run an unsupported release. The peer handshake cannot reject 0.7 to 0.9, whose handshake is the
 * same as in 0.10.
 */
export function* checkReleases({ members }: ClusterView): Generator<Finding> {
  const old = members.flatMap(({ name, status, details }) => {
    const version = (status ?? details)?.version;
    return version === undefined || isSupportedRelease(version) ? [] : { name, version };
  });
  if (old.length === 0) return;
  const releases = old.map(({ name, version }) => `${name} runs ${version}`).sort();
  const what = `unsupported release: ${releases.join(', ')}, and ${THIS_RELEASE} works only with ${OLDEST_SUPPORTED_RELEASE} or later`;
  const remedy =
    `Upgrade ${listNames(old)} to ${OLDEST_SUPPORTED_RELEASE} or ${THIS_RELEASE}.\n` +
    'See "From an earlier release" in docs/operations/upgrades.md';
  yield { ...problem('unsupportedRelease', what, remedy), members: namesOf(old) };
}

export function* checkReplicaCounts(view: ClusterView): Generator<Finding> {
  const { members, statuses, suggest } = view;
  const repair = `If this persists, turn on automatic moves: ${suggest.client('shards set --moves 8')}`;
  const { length: voters } = votersOf(view);
  if (isSharded(view) && voters < CORE_VOTERS_MIN && members.length >= CORE_VOTERS_MIN) {
    const what = `the core has only ${voters} of ${CORE_VOTERS_MIN} voters, and tolerates no failure`;
    yield problem('fewCoreVoters', what, repair);
  }
  const status = statuses.find(({ underReplicatedGroups }) => underReplicatedGroups);
  if (status?.replicationFactor === undefined) return;
  const what = `fewer than ${status.replicationFactor} replicas in ${status.underReplicatedGroups} of ${status.groups} groups`;
  yield members.length >= status.replicationFactor
    ? problem('underReplicated', what, `To see which: ${suggest.client('shards')}\n${repair}`)
    : note('underReplicated', what, `To add a node, run on the new machine: ${suggest.join(joinAddress(view))}`);
}

export function* checkVoterCount(view: ClusterView): Generator<Finding> {
  const { length: voters } = votersOf(view);
  if (voters === 0 || voters % 2 !== 0 || isSharded(view)) return;
  const remedy = `To add a member, run on the new machine: ${view.suggest.join(joinAddress(view))}`;
  yield note('evenVoters', `${voters} voters tolerate no more failures than ${voters - 1}`, remedy);
}

export function* checkLeaderDomain({ statuses }: ClusterView): Generator<Finding> {
  const [what] = statuses.flatMap(({ absentLeaderDomain }) => absentLeaderDomain ?? []);
  if (what === undefined) return;
  const remedy = 'Give all members the same leader domain, check its spelling, and start the members in it.';
  yield { ...note('leaderDomainAbsent', what, remedy), log: { event: 'leaderDomainAbsent' } };
}

/** Reports an expired certificate as a problem, and a certificate that expires soon as a note. */
export function* checkCertificates({ members, observer, nowMs }: ClusterView): Generator<Finding> {
  const expiring = members
    .flatMap(({ name, status, details }) => (status ?? details)?.certificates?.map((each) => ({ name, ...each })) ?? [])
    .filter((certificate) => expiresSoon(certificate, nowMs))
    .sort((a, b) => a.expiresAtMs - b.expiresAtMs);
  for (const [isExpired, certificates] of Map.groupBy(expiring, ({ expiresAtMs }) => expiresAtMs <= nowMs)) {
    const [first, ...others] = certificates;
    if (first === undefined) continue;
    const what = describeExpiry(first.name, first, nowMs);
    const byMember = [...Map.groupBy(others, ({ name }) => name)].map(
      ([name, all]) => `${name} (${all.map(({ kind }) => kind).join(', ')})`,
    );
    const also = others.length === 0 ? '' : `Also ${isExpired ? 'expired' : 'expiring'}: ${byMember.join(', ')}.\n`;
    const remedy = `${also}Replace the TLS files. A member reloads them without a restart.`;
    // The fields of the log event describe a certificate of the member that logs it.
    const own = certificates.filter(({ name }) => name === observer).map(({ name, ...certificate }) => certificate);
    yield {
      ...(isExpired ? problem('certificateExpired', what, remedy) : note('certificateExpiring', what, remedy)),
      members: [...new Set(namesOf(certificates))],
      ...(own.length > 0 && { subject: JSON.stringify(own), log: { event: 'certificateExpiring', ...own[0] } }),
    };
  }
}
