import { decode } from '../../kernel/data/decode.ts';
import { encode } from '../../kernel/data/encode.ts';
import type { Storage, View } from '../../kernel/storage.ts';
import type { SetAlarmRequest } from '../api/command_pb.ts';

/** The row lists the members that have raised NOSPACE. While there is one, the store refuses whatever takes room. */
export const ALARMS = 'malarms';

export function alarmsIn(storage: View): readonly bigint[] {
  const row = storage.get(ALARMS);
  return row === undefined ? [] : (decode(row) as bigint[]);
}

/** Raises or disarms a member's alarm, and returns all that stand then. */
export function setAlarm({ member, raised }: SetAlarmRequest, storage: Storage): readonly bigint[] {
  const others = alarmsIn(storage).filter((one) => one !== member);
  const alarms = raised ? [...others, member] : others;
  storage.set(ALARMS, encode(alarms));
  return alarms;
}
