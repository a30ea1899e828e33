import { CodecError } from '../../../kernel/data/codec.ts';
import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import type { Schema } from '../../../kernel/data/schema.ts';
import { refuse } from '../../api/refusal.ts';
import { type Step, shardsService } from '../../api/shards_pb.ts';
import { status } from '../../api/status-codes.ts';
import type { Member } from '../api.ts';
import { type AdminHost, StepRefusedError } from '../maintenance/admin-host.ts';
import { executeRecoveryStep, recoveryStepV7 } from '../maintenance/recovery-steps.ts';
import { executeRestoreStep, restoreStepV7 } from '../maintenance/restore-steps.ts';
import { Failure, refusalFailure } from './failure.ts';
import type { ServiceRegistry } from './registry.ts';

/** Serves the steps that `coterie restore --into` and `coterie recover` send. */
export function serveAdminSteps(registry: ServiceRegistry, member: Member): void {
  registry.unary(shardsService.restore, ({ body }) => runStep(member, body, restoreStepV7, executeRestoreStep));
  registry.unary(shardsService.recover, ({ body }) => runStep(member, body, recoveryStepV7, executeRecoveryStep));
}

async function runStep<Request>(
  member: Member,
  body: Uint8Array,
  schema: Schema<Request>,
  execute: (host: AdminHost, step: Request) => Promise<unknown>,
): Promise<Step | Failure> {
  const step = parseStep(body, schema);
  if (step === null) return refusalFailure(refuse('malformedRequest'));
  try {
    return { body: encode(await execute(member.adminHost, step)) };
  } catch (error) {
    if (!(error instanceof StepRefusedError)) throw error;
    return new Failure(status.FAILED_PRECONDITION, `coterie: ${error.message}`, {
      type: 'rejected',
      why: error.message,
    });
  }
}

function parseStep<Request>(body: Uint8Array, schema: Schema<Request>): Request | null {
  try {
    const content = decode(Uint8Array.from(body));
    return schema.check(content, 'refuse') === null ? schema.load(content) : null;
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}
