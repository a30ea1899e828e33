/** Generates aimed faults: random faults that hit a machine between one of its sends and the reply. */
import type { NodeId } from '../../../kernel/address.ts';
import type { Random } from '../../../kernel/random.ts';
import type { MessageSelector, TriggeredFault } from '../../../runtimes/sim/aimed-faults.ts';
import { EVERY_NODE } from '../../../runtimes/sim/domains.ts';
import { linksBetween } from '../../../runtimes/sim/faults.ts';
import { type FaultKind, logUniform } from '../../../runtimes/sim/swarm.ts';
import type { MachineFault } from '../run-record.ts';
import { drawGraceMs } from './process-faults.ts';

/**
 * Maximum length of a client fault. Longer than most lease TTLs, so that a paused client can wake up believing that it
 * still holds a lock.
 */
export const CLIENT_FAULT_MS_MAX = 15_000;
/**
 * Maximum length of a long fault. Long enough for other clients to take over an expired lease and do their work, and
 * for typical retries to give up.
 */
export const LONG_FAULT_MS_MAX = 120_000;

/** Maximum number of faults that are aimed at one machine's sends of one type. */
const COUNT_MAX = 3;
/**
 * Limits for short faults. The targeted send is chosen log-uniformly up to `sendMax`, so a machine's early sends are
 * hit most often.
 */
const SHORT = { sendMax: 100, minMs: 100, maxMs: CLIENT_FAULT_MS_MAX } as const;
const LONG = { sendMax: 12, minMs: 1_000, maxMs: LONG_FAULT_MS_MAX } as const;

/** A TCP write, a UDP datagram, a write to the store, or the result of a write that an embedded store has committed. */
export type SendType = 'segment' | 'datagram' | 'write' | 'commit';

/** How a machine's code starts: from a file, from a function, or as a client that the test itself calls. */
export type MachineType = 'file' | 'function' | 'client';

export type FaultAtSend = MachineFault<
  Extract<TriggeredFault, { readonly forMs: number; readonly afterMessage: MessageSelector }>
>;

export interface Aim {
  readonly machine: NodeId;
  readonly machineType: MachineType;
  readonly sendType: SendType;
  readonly kinds: readonly FaultKind[];
  readonly isLong: boolean;
  /** The other machines that serve a store. */
  readonly storeMachines: readonly NodeId[];
}

/**
 * Generates zero or more random faults for one machine's sends. Returns null if none of the enabled fault kinds
 * applies.
 */
export function drawAimedFaults(random: Random, aim: Aim): FaultAtSend[] | null {
  const candidates = candidatesOf(aim);
  if (candidates.length === 0) return null;
  const { sendMax, minMs, maxMs } = aim.isLong ? LONG : SHORT;
  return Array.from({ length: random.integer(COUNT_MAX + 1) }, () => {
    const nth = Math.floor(logUniform(random, 1, sendMax));
    const forMs = Math.round(logUniform(random, minMs, maxMs));
    const fault = { ...random.pick(candidates), forMs, afterMessage: { from: aim.machine, type: aim.sendType, nth } };
    const isStop = fault.type === 'crash' && aim.machineType === 'file' && random.chance(0.5);
    return isStop ? { ...fault, graceMs: drawGraceMs(random) } : fault;
  });
}

/**
 * Lists the possible faults: the sender crashes, pauses, receives nothing, or is partitioned only from the store, so
 * that it can still act on an expired lease.
 */
function candidatesOf({ machine, machineType, kinds, isLong, storeMachines }: Aim) {
  const nodes = [machine];
  const canCut = kinds.includes('partitions');
  return [
    ...(machineType !== 'client' && kinds.includes('crashes') ? [{ type: 'crash', nodes } as const] : []),
    ...(kinds.includes('pauses') ? [{ type: 'pause', nodes } as const] : []),
    ...(canCut ? [{ type: 'partition', links: [[EVERY_NODE, machine]] } as const] : []),
    ...(canCut && isLong && storeMachines.length > 0
      ? [{ type: 'partition', links: linksBetween(nodes, storeMachines) } as const]
      : []),
  ];
}
