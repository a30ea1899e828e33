/**
 * A member of a sharded store can start only `INCARNATION_MAX` times, because each start takes a block of its router's
 * request ids. Shards deduplicate writes by the member's name and these ids, so the count can never be reset, and every
 * remedy leads to a new name or a new store.
 *
 * A member past that count still runs while the store is not sharded. Offline tools can read it in any case.
 */
import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { flagWords, quotedCommand, shellLine } from '../../runtimes/host/shell/words.ts';
import { ROUTER } from '../sharding/map.ts';
import { INCARNATION_MAX, Router } from '../sharding/router/router.ts';
import type { MemberContext } from './keyspace/keyspace.ts';
import type { MemberNode } from './node.ts';

type Context = Pick<MemberContext, 'node' | 'core'>;

export class TooManyStartsError extends Error {
  readonly code = 'tooManyStarts';

  constructor(context: Context, directory: string | null) {
    const name = context.node.node;
    super(`${describeLimit(name)}, and cannot run. Its data is intact. ${describeRemedy(name, context, directory)}`);
  }
}

export function hasTooManyStarts(node: MemberNode): boolean {
  const router = node.inspect(ROUTER);
  assert(router instanceof Router, `process "${ROUTER}" of member ${node.node} must be a router`);
  return router.isReadOnly;
}

/**
 * Returns why the store must not be sharded, or null if it may be. This member knows only the starts of the peers that it
 * has met. Any other member with too many starts stops when it learns that the store is sharded.
 */
export function refusalToShard(context: Context, directory: string | null): string | null {
  const { node, core } = context;
  if (core.machine.state.map.version > 0) return null;
  const isOverLimit = (name: NodeId): boolean =>
    name === node.node ? hasTooManyStarts(node) : (node.startsOf?.(name) ?? 0) > INCARNATION_MAX;
  const name = core.learner.membership.addresses.keys().find(isOverLimit);
  if (name === undefined) return null;
  return `the store cannot be sharded: ${describeLimit(name)}. ${describeRemedy(name, context, directory)}`;
}

export function describeLimit(name: NodeId): string {
  const limit = INCARNATION_MAX.toLocaleString('en-US');
  return `member "${name}" has started more than ${limit} times, which is the limit in a sharded store`;
}

function describeRemedy(name: NodeId, { core }: Context, directory: string | null): string {
  if (core.learner.membership.addresses.size === 1) {
    // This command comes last and has no quotes around it, because the directory may need its own.
    const backup = shellLine(['coterie', 'backup', 'FILE', ...flagWords('from', directory ?? 'DIR')]);
    return (
      "Stop the store, and move it to a new directory: back it up, run 'coterie restore FILE --data NEW_DIR', start the " +
      `store there, and run 'coterie shards grow'. For the backup, run: ${backup}`
    );
  }
  const replace = shellLine(['coterie', 'serve', '--join', 'HOST:PORT', ...flagWords('replace', name)]);
  return (
    `Replace "${name}" with a new member, on an empty directory: run ${quotedCommand(replace)}, or ` +
    "start its instance with a new directory. Keep the old directory until 'coterie status' reports no problem"
  );
}
