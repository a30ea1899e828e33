import { describe } from '../../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../../../client/kv/errors.ts';
import { isDebounceGroup } from '../records/debounce-keys.ts';
import { toId } from '../records/job-ids.ts';

export interface GroupOption {
  /**
   * Limits the call to the jobs of this group. A number is converted to a string. An explicit `undefined` is refused, so
   * that an unset variable cannot select the whole queue. Default: the whole queue.
   */
  readonly group?: string;
}

/** Returns the group that a call's options select, or undefined for the whole queue. */
export function selectedGroup(call: string, options: GroupOption): string | undefined {
  if (!('group' in options)) return undefined;
  if (options.group === undefined)
    throw new InvalidArgumentError(`${call} got undefined as the group: for the whole queue, leave the option out`);
  const group = toId(options.group, 'group');
  if (!isDebounceGroup(group)) return group;
  throw new InvalidArgumentError(`${call} got the group ${describe(group)}, whose name is reserved for debounced jobs`);
}
