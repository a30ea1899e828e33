import type { Log } from '../../../runtimes/host/log.ts';
import {
  CORRUPTION_ADVICE,
  describeCorruption,
  describeExpiry,
  describeHistory,
  describeLeases,
  describeStall,
  expiresSoon,
  LEASE_ADVICE,
  RENEWAL_ADVICE,
} from '../../api/calls/member-warnings.ts';
import { LEASES_WARNING } from '../../api/lease-limit.ts';
import type { MemberStatus } from '../../api/member-status.ts';

/** Checking the certificates rereads their files. */
const CERTIFICATE_CHECK_INTERVAL_MS = 60_000;
/** The warning of leases is repeated only after they were this few, so that a count near the threshold logs once. */
const LEASES_RECOVERED = 0.9 * LEASES_WARNING;
const RETENTION_ADVICE =
  "Unless programs read old revisions, set a retention period: keepHistory: '1h' for open(), or --keep-history 1h for a server";

/**
 * Logs once that history is most of the store, that the leases are near their limit, that a certificate expires soon or
 * has expired, that the CORRUPT alarms have changed, that a peer's disk is stalled, or that the leader domain has no voter.
 */
export class WarningLog {
  readonly #onLog: Log;
  readonly #loggedCertificates = new Set<string>();
  #loggedStalls: readonly string[] = [];
  #isHistoryLogged = false;
  #areLeasesLogged = false;
  #isLeaderDomainLogged = false;
  #loggedCorruption: string | null = null;
  #certificatesCheckedAtMs = Number.NEGATIVE_INFINITY;

  constructor(onLog: Log) {
    this.#onLog = onLog;
  }

  check(status: MemberStatus): void {
    this.#checkCorruption(status);
    this.#checkPeerDisks(status);
    this.#checkLeases(status);
    this.#checkCertificates(status);
  }

  checkLeaderDomain(problem: string | null): void {
    if (problem !== null && !this.#isLeaderDomainLogged)
      this.#onLog(problem, { level: 'warn', event: 'leaderDomainAbsent' });
    this.#isLeaderDomainLogged = problem !== null;
  }

  #checkCorruption(status: MemberStatus): void {
    const corruption = describeCorruption(status);
    if (corruption === this.#loggedCorruption) return;
    this.#loggedCorruption = corruption;
    const fields = { event: 'corrupt', replicas: status.corruptReplicas ?? [] } as const;
    if (corruption === null) this.#onLog('CORRUPT alarm cleared', { ...fields, level: 'info' });
    else this.#onLog(`CORRUPT alarm raised: ${corruption}. ${CORRUPTION_ADVICE}`, { ...fields, level: 'error' });
  }

  /** A peer whose disk hangs may be unable to write its own log. */
  #checkPeerDisks({ name, stalledDisks = [] }: MemberStatus): void {
    const stalls = stalledDisks.filter(({ member }) => member !== name);
    for (const stall of stalls.filter(({ member }) => !this.#loggedStalls.includes(member)))
      this.#onLog(describeStall(stall), { level: 'warn', event: 'peerDiskStalled', peer: stall.member });
    this.#loggedStalls = stalls.map(({ member }) => member);
  }

  /** Only the leader warns, because only its retention setting applies. A single member need not wait to be elected. */
  checkHistory(status: MemberStatus): void {
    const isInCharge = status.leader === status.name || status.members.length === 1;
    if (!status.isMostlyHistory || this.#isHistoryLogged || !isInCharge) return;
    this.#isHistoryLogged = true;
    const fields = { level: 'warn', event: 'mostlyHistory', bytes: status.historyBytes } as const;
    this.#onLog(`${describeHistory(status)}. ${RETENTION_ADVICE}`, fields);
  }

  #checkLeases({ leases = 0 }: MemberStatus): void {
    if (leases < LEASES_RECOVERED) this.#areLeasesLogged = false;
    const problem = describeLeases({ leases });
    if (problem === null || this.#areLeasesLogged) return;
    this.#areLeasesLogged = true;
    this.#onLog(`${problem}. ${LEASE_ADVICE}`, { level: 'warn', event: 'nearLeaseLimit', leases });
  }

  #checkCertificates(status: MemberStatus): void {
    const nowMs = Date.now();
    if (Math.abs(nowMs - this.#certificatesCheckedAtMs) < CERTIFICATE_CHECK_INTERVAL_MS) return;
    this.#certificatesCheckedAtMs = nowMs;
    for (const certificate of status.certificates ?? []) {
      const id = `${certificate.kind} ${certificate.expiresAtMs} ${certificate.expiresAtMs <= nowMs}`;
      if (!expiresSoon(certificate, nowMs) || this.#loggedCertificates.has(id)) continue;
      this.#loggedCertificates.add(id);
      const fields = { level: 'warn', event: 'certificateExpiring', ...certificate } as const;
      this.#onLog(`${describeExpiry(status.name, certificate, nowMs)}. ${RENEWAL_ADVICE}`, fields);
    }
  }
}
