import type { Spec } from '../../kernel/spec.ts';
import { BEAT_MS, spec as detector } from '../detector-spec.ts';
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
