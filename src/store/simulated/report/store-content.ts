/** Describes the requests, responses and watch events of the store. */
import { pluralize } from '../../../kernel/text/pluralize.ts';
import { toByteString } from '../../api/byte-string.ts';
import { describeKey } from '../../api/calls/describe-key.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { INDEXES_PREFIX } from '../../api/index-keys.ts';
import type { Compare, CompareRelation, DeleteRequest, TxnRequest } from '../../api/kv_pb.ts';
import type { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import { NO_BOUND, prefixEnd } from '../../client/kv/bytes.ts';
import { isAddition } from '../../machine/txn/numbers.ts';
import { isOfRecipe } from './store-keys.ts';
import { asLabel, type Content, previewBytes, shorten } from './transfer.ts';

const VALUE_LENGTH_MAX = 40;
const TEXT_LENGTH_MAX = 100;
const OPERAND_LENGTH_MAX = 12;
/** Maximum text length of a transaction with its condition. Leaves room for the response in a report line. */
const CONDITIONAL_LENGTH_MAX = 125;
const CONDITION_LENGTH_MAX = 75;

const RELATIONS: Readonly<Record<CompareRelation, string>> = { equal: '=', greater: '>', less: '<', notEqual: '!=' };

export const OK: Content = contentOfText('ok');

export function contentOfRequest(request: StoreRequest): Content {
  const operations = describeRequest(request);
  const content = { ...contentOfText(operations, titleOf(request)), storeRequest: request };
  const condition = request.type === 'txn' ? describeCondition(request) : null;
  if (condition === null) return content;
  const text = `${shorten(operations, CONDITIONAL_LENGTH_MAX - condition.length)} ${condition}`;
  return { ...content, text, details: contentOfText(`${operations} ${condition}`, content.label).details };
}

/**
 * Describes a request as a fault point. Points are sampled by this text, and a retry is recognized by it. So it omits a
 * transaction's condition, which may differ at each attempt.
 */
export function textOfCall(request: StoreRequest): string {
  return shorten(describeRequest(request), TEXT_LENGTH_MAX);
}

export function contentOfResponse(response: StoreResponse): Content {
  if (response.type === 'refused') return contentOfFailure(response.message);
  return {
    ...contentOfText(describeResponse(response)),
    ...(response.type !== 'range' && { storeResponse: response }),
  };
}

export function contentOfFailure(reason: string): Content {
  return { ...contentOfText(`failed: ${reason}`), isError: true };
}

export function contentOfWatch(request: WatchCreate): Content {
  return contentOfText(`watch ${keysOf(request)}`);
}

export function contentOfWatchEvents(events: WatchResponse['events']): Content {
  const changes = events.map(({ type, kv }) => `${type} ${kv === null ? '' : keysOf(kv)}`);
  return contentOfText(`watch event: ${changes.join(', ')}`, 'watch event');
}

export function contentOfText(text: string, title: string = text): Content {
  const label = asLabel(title);
  return { label, text: shorten(text, TEXT_LENGTH_MAX), details: label === text ? {} : { text: shorten(text, 1_000) } };
}

function describeRequest(request: StoreRequest): string {
  if (request.type === 'put') {
    const value = previewBytes(request.value, VALUE_LENGTH_MAX);
    return isAddition(request) ? `add ${value} to ${keysOf(request)}` : `put ${keysOf(request)} = ${value}`;
  }
  if (request.type === 'txn') {
    const operations = (request.success.length > 0 ? request.success : request.failure).map(describeRequest);
    // List index keys last, because the text is truncated, and the program's own keys are more informative.
    const isOfIndex = (operation: string): number => Number(operation.includes(INDEXES_PREFIX));
    return `txn [${operations.sort((a, b) => isOfIndex(a) - isOfIndex(b)).join(', ')}]`;
  }
  return request.type === 'delete' ? describeDelete(request) : titleOf(request);
}

function describeDelete(request: DeleteRequest): string {
  const [key, end] = [toByteString(request.key), toByteString(request.end)];
  if (end === '' || end === toByteString(prefixEnd(request.key))) return titleOf(request);
  return `delete from ${describeKey(key)} to ${end === toByteString(NO_BOUND) ? 'the end' : describeKey(end)}`;
}

/**
 * Describes one of a transaction's compares, in etcdctl's syntax. Prefers a fencing compare to the mod revisions that
 * `transact` has read.
 */
function describeCondition({ compares, success, failure }: TxnRequest): string | null {
  const own = compares.filter(({ key }) => !isOfRecipe(toByteString(key)));
  const shown = own.find(({ target }) => target !== 'mod') ?? own[0] ?? compares[0];
  if (shown === undefined) return null;
  const word = success.length === 0 && failure.length > 0 ? 'unless' : 'if';
  const others = compares.length > 1 ? ` and ${compares.length - 1} more` : '';
  const comparison = `${shown.target}(${keysOf(shown)}) ${RELATIONS[shown.relation]} ${operandOf(shown)}`;
  return `${word} ${shorten(comparison, CONDITION_LENGTH_MAX)}${others}`;
}

function operandOf(compare: Compare): string {
  switch (compare.target) {
    case 'version':
      return String(compare.version);
    case 'create':
      return String(compare.createRevision);
    case 'mod':
      return String(compare.modRevision);
    case 'lease':
      return compare.lease.toString(16);
    case 'value':
    case 'number':
      return previewBytes(compare.value, OPERAND_LENGTH_MAX) || '""';
    default:
      return compare.target satisfies never;
  }
}

function titleOf(request: StoreRequest): string {
  if (!('key' in request)) return request.type;
  return `${request.type === 'range' && request.end.length === 0 ? 'get' : request.type} ${keysOf(request)}`;
}

function keysOf({ key, end }: { readonly key: Uint8Array; readonly end?: Uint8Array }): string {
  return `${describeKey(toByteString(key))}${end !== undefined && end.length > 0 ? '…' : ''}`;
}

function describeResponse(response: StoreResponse): string {
  switch (response.type) {
    case 'range': {
      const [first, second] = response.kvs;
      if (first === undefined) return response.count > 0 ? `count ${response.count}` : 'no keys';
      if (second !== undefined) return `${response.kvs.length} keys`;
      return first.value.length > 0 ? previewBytes(first.value, VALUE_LENGTH_MAX) : '1 key';
    }
    case 'txn':
      return response.succeeded ? 'ok' : 'comparison failed';
    case 'delete':
      return `${pluralize(response.deleted, 'key')} deleted`;
    case 'increment':
      return String(response.value);
    case 'leaseKeepAlive':
      return response.ttlSeconds > 0 ? 'ok' : 'expired';
    default:
      return 'ok';
  }
}
