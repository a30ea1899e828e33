import { bigint, list } from '../../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../../kernel/data/stored.ts';
import type { Storage, View } from '../../kernel/storage/storage.ts';
import type { SetAlarmRequest } from '../api/command_pb.ts';

/** Key of the list of members that have raised NOSPACE. While it is not empty, requests that need space are refused. */
export const ALARMS = 'malarms';
const alarmsRowV6 = list(bigint);

export function alarmsIn(storage: View): readonly bigint[] {
  const row = storage.get(ALARMS);
  return row === undefined ? [] : decodeRow(alarmsRowV6, ALARMS, row);
}

/** Raises or disarms a member's alarm, and returns the members whose alarms are then active. */
export function setAlarm({ member, raised }: SetAlarmRequest, storage: Storage): readonly bigint[] {
  const others = alarmsIn(storage).filter((one) => one !== member);
  const alarms = raised ? [...others, member] : others;
  storage.set(ALARMS, encodeStored(alarmsRowV6, alarms));
  return alarms;
}
