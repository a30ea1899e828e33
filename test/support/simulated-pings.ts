import type { RunningMember } from '../../src/store/server/member/member.ts';

const PING_INTERVAL_MS = 1_000;

/**
 * Stands for the monitor, which a simulated member lacks: once a second, the member learns which peers run, and what they
 * report of their disks.
 */
export function simulatePings(member: RunningMember, running: () => readonly RunningMember[]): void {
  let reports = new Map();
  member.reachabilityOf = (peer) => (reports.has(peer) ? 'reachable' : 'unreachable');
  member.reportedDiskOf = (peer) => reports.get(peer);
  member.environment.repeat(PING_INTERVAL_MS, () => {
    reports = new Map(running().map(({ name, diskStall }) => [name, diskStall.report]));
  });
}
