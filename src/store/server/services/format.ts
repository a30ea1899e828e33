import { FORMAT } from '../../../kernel/version.ts';
import { CLOCK_ID } from '../../api/deadline.ts';
import { formatService } from '../../api/format_pb.ts';
import { LeaseTimeToLiveRequest } from '../../api/lease_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import { status } from '../../api/status-codes.ts';
import type { Member } from '../api.ts';
import { refusalCode } from '../membership/change-refusal.ts';
import { Failure } from './failure.ts';
import type { ServiceRegistry } from './registry.ts';

/** Serves Coterie's Format service, which `coterie raise-format` calls. */
export function serveFormat(registry: ServiceRegistry, member: Member): void {
  registry.unary(formatService.raise, async (_request, { signal }) => {
    const why = await member.raiseFormat(FORMAT);
    if (why !== null) {
      const type = refusalCode(why) === 'rejected' ? 'rejected' : 'unknown';
      return new Failure(status.FAILED_PRECONDITION, `coterie: ${why}`, { type, why });
    }
    // The leader responds to this query only after it has enabled per-key deadlines, if it can enable them.
    const response = await member.call(LeaseTimeToLiveRequest.of({ id: CLOCK_ID }), { signal, isForCore: true });
    return { format: FORMAT, hasDeadlines: !isRefused(response) && response.clock?.takesTtls === true };
  });
}
