import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { type Address, nodeOf } from '../../../kernel/address.ts';
import type { ServerInterceptor } from '../../../rpc/call.ts';
import { isLegacy } from './server.ts';

/**
 * Maps protobuf field numbers in one version of a message to those in another. Null drops the field; a field that is
 * not listed keeps its number.
 */
type Renumbering = Readonly<Record<number, number | null>>;

/**
 * Converts version 0.1's `UnregisterRequest` to the current `Registration` message: `registrant` moved from field 3 to
 * 4.
 */
const UNREGISTER_REQUEST: Renumbering = { 3: 4 };
/**
 * Converts the current `StatusReply` to version 0.1's. It drops the fields that 0.1 lacks, and gives `calls`,
 * `transports`, `reply_cache` and `executing` their old field numbers.
 */
const STATUS_REPLY: Renumbering = { 5: null, 6: null, 7: 8, 8: null, 9: 5, 10: 6, 11: 7 };

/**
 * Translates calls from version 0.1 clients, as the server's outermost interceptor. It renumbers the protobuf fields of
 * the `Unregister` request and the `Status` reply, which have changed since 0.1. It also strips the suffix that marks a
 * 0.1 client from the caller's address, and sets `isLegacy` instead.
 */
export const convertBodies: ServerInterceptor = (given, next) => {
  if (!isLegacy(given.from)) return next(given);
  const call = { ...given, from: nodeOf(given.from as Address), isLegacy: true };
  switch (call.method) {
    case 'coterie.Naming/Unregister':
      return next({ ...call, body: renumber(call.body, UNREGISTER_REQUEST) });
    case 'coterie.KeyValue/Status':
      return next(call).then((reply) => renumber(reply, STATUS_REPLY));
    default:
      return next(call);
  }
};

/**
 * Rewrites the field numbers of an encoded protobuf message. A malformed message is returned unchanged, so that the
 * code that decodes it later reports the error.
 */
function renumber(message: Uint8Array, numbers: Renumbering): Uint8Array {
  const reader = new BinaryReader(message);
  const writer = new BinaryWriter();
  try {
    while (reader.pos < reader.len) {
      const [field, wireType] = reader.tag();
      const value = reader.skip(wireType, field);
      const { [field]: number = field } = numbers;
      if (number !== null) writer.tag(number, wireType).raw(value);
    }
  } catch {
    return message;
  }
  return writer.finish();
}
