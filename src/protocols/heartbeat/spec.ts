import type { Spec } from '../../kernel/spec.ts';
import { BEAT_MS, spec as detector } from '../detector-spec.ts';
import type { Checked } from '../entry.ts';
import type { Observed } from '../observed.ts';
import { Heartbeat } from './heartbeat.ts';

export const spec: Spec = {
  ...detector,
  steps: {
    /** Eventual accuracy rests on this. */
    timeoutsGrowWithEachFalseSuspicion: (before, after) => {
      for (const [at, node] of after.all(Heartbeat)) {
        const earlier = before.process(at);
        if (!(earlier instanceof Heartbeat) || earlier === node) continue;
        for (const [peer, opinion] of node.opinions) {
          const isRevoked = earlier.opinions.get(peer) === 'suspected' && opinion === 'trusted';
          const expectedMs = isRevoked && (earlier.alarms.get(peer) ?? 0) < node.alarmsMax ? BEAT_MS : 0;
          const growthMs = node.timeoutMs(peer) - earlier.timeoutMs(peer);
          if (growthMs !== expectedMs)
            return `${at}'s timeout for ${peer} grows by ${growthMs} ms, not ${expectedMs} ms`;
        }
      }
      return null;
    },
  },
};

/** What one detector has done about its only peer. */
interface Timeouts {
  readonly isSuspected: boolean;
  readonly expectedMs: number;
  readonly scheduledMs: number;
}

/** Checks the timers that one `observed` detector really sets. Its timeout may grow `alarmsMax` times. */
export function checkTimeouts(peer: string, alarmsMax: number): Checked {
  const initialMs = 3 * BEAT_MS;
  const next = (timeouts: Timeouts, { output }: Observed): Timeouts => {
    if (output?.type === 'suspects' && output.who === peer) return { ...timeouts, isSuspected: true };
    if (output?.type === 'setTimer' && output.timer === peer) return { ...timeouts, scheduledMs: output.minMs };
    if (output?.type !== 'receive' || !timeouts.isSuspected) return timeouts;
    const expectedMs = Math.min(timeouts.expectedMs + BEAT_MS, initialMs + alarmsMax * BEAT_MS);
    return { ...timeouts, isSuspected: false, expectedMs };
  };
  const waitsLongerEachTime = ({ history: { expectedMs, scheduledMs } }: { readonly history: Timeouts }) =>
    scheduledMs === expectedMs ? null : `the timeout for ${peer} is ${scheduledMs} ms, not ${expectedMs} ms`;
  const start: Timeouts = { isSuspected: false, expectedMs: initialMs, scheduledMs: 0 };
  return { history: { start, next }, invariants: { waitsLongerEachTime } };
}
