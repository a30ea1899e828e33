import { toText } from '../../../client/kv/bytes.ts';
import { withCallerStack } from '../../../client/kv/caller-stack.ts';
import { RefusedError } from '../../../client/kv/errors.ts';
import { prefixOf } from '../../../client/kv/scope.ts';
import { metadataPrefix } from './layout.ts';

/** The errors that have the advice already. */
const explained = new WeakSet<RefusedError>();

/** A role that has only the collection's prefix is denied because of keys that its user has never named. */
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
