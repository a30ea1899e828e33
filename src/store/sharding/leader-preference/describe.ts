import type { CoreReplica } from '../core/replica.ts';

/** Explains why the core's leader finds no voter in its leader domain. Returns null if there is no such problem. */
export function describeAbsentDomain({ preference, learner, node }: CoreReplica): string | null {
  if (!preference.isDomainAbsent) return null;
  const voters = learner.membership.voters.map((voter) => {
    if (voter === node) return `${voter} is in "${preference.domain}"`;
    const reply = preference.search?.voters.get(voter)?.reply;
    if (reply === undefined || reply.id < preference.probeId - 1) return `${voter} does not respond`;
    const { domain, leaderDomain } = reply;
    if (leaderDomain === preference.leaderDomain) return `${voter} is in "${domain}"`;
    return `${voter} is in "${domain}" and prefers ${leaderDomain === undefined ? 'no domain' : `"${leaderDomain}"`}`;
  });
  return `no voter can lead in the leader domain "${preference.leaderDomain}": ${voters.join(', ')}`;
}
