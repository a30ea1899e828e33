import type { RunningMember } from '../../src/store/server/member/member.ts';
import type { SimulatedStore } from './simulated-store.ts';

const PING_INTERVAL_MS = 1_000;

/**
 * Replaces the monitor, which a simulated member lacks: once a second, tells the member which peers are up and the
 * state of their disks.
 */
export function simulatePings(store: SimulatedStore, member: RunningMember): void {
  let reports = new Map();
  member.reachabilityOf = (peer) => (reports.has(peer) ? 'reachable' : 'unreachable');
  member.reportedDiskOf = (peer) => reports.get(peer);
  store.repeat(member, PING_INTERVAL_MS, () => {
    reports = new Map(store.members.map(({ name, diskStall }) => [name, diskStall.report]));
  });
}
