/** The load that the built-in labs put on the key-value service in a real run. */
import type { NodeId } from '../../../kernel/address.ts';
import type { Random } from '../../../kernel/random.ts';
import { kv } from '../key-value.ts';
import type { Body } from '../lab.ts';
import type { RealRun } from './definition.ts';

const KEYS = ['v', 'w', 'x', 'y', 'z'];
const GET_SHARE = 0.4;
/** Puts keep the values short. They are rare, because a put hides the loss of the writes before it. */
const PUT_SHARE = 0.1;

/** `value` must be unique in the run, so that a lost or repeated write shows. */
export function randomOperation(random: Random, keys: readonly string[], value: string): Body {
  const [key, draw] = [random.pick(keys), random.between(0, 1)];
  if (draw < GET_SHARE) return kv.get(key);
  return draw < GET_SHARE + PUT_SHARE ? kv.put(key, value) : kv.append(key, value);
}

export const KEY_VALUE_LOAD: Pick<RealRun, 'requests' | 'reads'> = {
  *requests(client: NodeId, random: Random): Iterator<Body> {
    for (let count = 1; ; count += 1) yield randomOperation(random, KEYS, `${client}.${count};`);
  },
  reads: KEYS.map((key) => kv.get(key)),
};
