// Generated from proto/store/format.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { message, method, read, type Codec, type Method, write } from './codec.ts';
import { Empty } from './header_pb.ts';

export interface RaisedFormat {
  readonly format: number;
  /** Whether a key with a TTL now gets a deadline. */
  readonly hasDeadlines: boolean;
}
export const RaisedFormat: Codec<RaisedFormat> = message(
  () => ({ format: read.whole(1), hasDeadlines: read.bool(2) }),
  (m) => { write.bool(2, m.hasDeadlines); write.whole(1, m.format); },
);

export const formatService = {
  raise: method('/coterie.Format/Raise', Empty, RaisedFormat) as Method<Empty, RaisedFormat>,
};
