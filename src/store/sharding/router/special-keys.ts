import { afterPrefix, MAX_KEY } from '../../../kernel/storage/storage.ts';
import { fromByteString } from '../../api/byte-string.ts';
import { KeyValue, type RangeRequest } from '../../api/kv_pb.ts';
import { isFiltered } from '../../api/range-filters.ts';
import { includes, spanOf } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { sortKeyValues } from '../pages.ts';
import type { Overview } from '../placement/messages.ts';
import { OverviewTask } from './admin.ts';
import { ReadTask, type RouterReply } from './read.ts';
import { type Continuation, done, subtask, Task, type TaskContext } from './task.ts';

const PREFIX = '__coterie/';

/**
 * Whether the request reads the special keys, which are virtual keys that describe the cluster. Only a range entirely
 * under their prefix does, so that a client that copies all keys does not copy them.
 */
export function isSpecial(request: RangeRequest): boolean {
  if (request.key[0] !== PREFIX.charCodeAt(0) || isFiltered(request)) return false;
  const { from, to } = spanOf(request);
  return from >= PREFIX && to <= afterPrefix(PREFIX);
}

/**
 * Presents the cluster overview to the root user as virtual keys, like FoundationDB's special keys. An unsharded store
 * lets clients write under the same prefix, so if the range contains any stored key, only the stored keys are returned.
 */
export class SpecialKeysTask extends Task<RouterReply> {
  readonly request: RangeRequest;
  readonly principal: string;
  revision = 0;

  constructor(request: RangeRequest, principal: string) {
    super();
    this.request = request;
    this.principal = principal;
  }

  begin(): Continuation<RouterReply> {
    return this.after(subtask(new ReadTask(this.request, this.principal)), 'onStored');
  }

  onStored({ auth }: TaskContext, reply: RouterReply): Continuation<RouterReply> {
    if (reply.type !== 'range' || reply.count + reply.kvs.length > 0 || auth.authorize(this.principal, 'root') !== null)
      return done(reply);
    this.revision = reply.revision;
    return this.after(subtask(new OverviewTask()), 'onOverview');
  }

  onOverview(_context: TaskContext, overview: Overview): Continuation<RouterReply> {
    const { request, revision } = this;
    const span = spanOf(request);
    const all = overviewEntries(overview)
      .filter(([name]) => includes(span, PREFIX + name))
      .map(([name, content]) => {
        const value = request.keysOnly ? NO_BYTES : fromByteString(toAsciiJson(content));
        return KeyValue.of({
          key: fromByteString(PREFIX + name),
          value,
          createRevision: revision,
          modRevision: revision,
          version: 1,
        });
      });
    const listed = request.countOnly ? [] : sortKeyValues(all, request);
    const kvs = request.limit > 0 ? listed.slice(0, request.limit) : listed;
    return done({ type: 'range', revision, kvs, more: kvs.length < listed.length, count: all.length });
  }
}

function overviewEntries({ groups, nodes, settings, ...map }: Overview): (readonly [name: string, content: unknown])[] {
  return [
    ['map', map],
    ['settings', settings],
    ...groups.map((view) => [`groups/${view.group}`, view] as const),
    ...nodes.map((view) => [`nodes/${encodeURIComponent(view.node)}`, view] as const),
  ];
}

/**
 * Serializes to JSON with non-ASCII characters escaped. In a range bound, each character stands for one byte of the
 * key, and the end of the key space is written as null.
 */
function toAsciiJson(content: unknown): string {
  const text = JSON.stringify(content, (_name, value: unknown) => (value === MAX_KEY ? null : value));
  return text.replace(/[^ -~]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
