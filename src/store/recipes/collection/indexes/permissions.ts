import { toText } from '../../../client/kv/bytes.ts';
import { withCallerStack } from '../../../client/kv/caller-stack.ts';
import { RefusedError } from '../../../client/kv/errors.ts';
import { prefixOf } from '../../../client/kv/scope.ts';
import { metadataPrefix } from './layout.ts';

/** Errors whose message already includes the advice on index permissions. */
const explained = new WeakSet<RefusedError>();

/**
 * Adds advice to a `permissionDenied` error. A role limited to the collection's prefix is denied because of index keys
 * that the user has never named.
 */
export function explainDenial(error: RefusedError, store: object, collection: string): RefusedError {
  if (error.code !== 'permissionDenied' || explained.has(error)) return error;
  const namespace = toText(prefixOf(store));
  const need = `A write needs access to '${namespace}${collection}', and to its indexes below '${namespace}${metadataPrefix(collection)}'`;
  const remedies =
    'grant the role read and write access to both, or, if the collection has no indexes, open it with { indexes: false }';
  const withAdvice = withCallerStack(new RefusedError(error.code, `${error.message}. ${need}: ${remedies}`));
  explained.add(withAdvice);
  return withAdvice;
}
