import type { PurgeOutcome } from '../../api/purge.ts';
import { PurgeStatus, purgeService } from '../../api/purge_pb.ts';
import { isRefused, refuse } from '../../api/refusal.ts';
import type { Member } from '../api.ts';
import { refusalFailure } from './failure.ts';
import type { ServiceRegistry } from './registry.ts';

/** How long the outcome of a purge is retained for its client's next poll. */
const OUTCOME_TTL_MS = 60_000;

/** Serves Coterie's Purge service, which `store.purge()` calls. A purge goes on if its client leaves. */
export function servePurge(registry: ServiceRegistry, member: Member): void {
  /** The purges, by the id that the client chose. `hasEnded` is set once `outcome` has settled. */
  const purges = new Map<string, { readonly outcome: Promise<PurgeOutcome>; hasEnded: boolean }>();
  registry.unary(purgeService.start, ({ id, revision }) => {
    if (id === '' || revision < 0) return refusalFailure(refuse('malformedRequest'));
    if (purges.has(id)) return {};
    const purge = { outcome: member.purge(revision === 0 ? 'all' : revision), hasEnded: false };
    const onEnded = (): void => {
      purge.hasEnded = true;
      member.environment.setTimer(OUTCOME_TTL_MS, () => purges.delete(id));
    };
    purge.outcome.then(onEnded, onEnded);
    purges.set(id, purge);
    return {};
  });
  registry.unary(purgeService.poll, async ({ id }) => {
    const purge = purges.get(id);
    if (!purge?.hasEnded) return PurgeStatus.of({ state: purge === undefined ? 'unknown' : 'running' });
    purges.delete(id);
    const outcome = await purge.outcome;
    return isRefused(outcome) ? refusalFailure(outcome) : { ...outcome, state: 'ended' as const };
  });
}
