/** Runs `coterie` with a bug: it stores the value "right" as "wrong", with a valid checksum. */
import { KeyValue } from '../../src/store/api/kv_pb.ts';

const { encode } = KeyValue;
KeyValue.encode = (kv) =>
  encode(String(Buffer.from(kv.value)) === 'right' ? { ...kv, value: Buffer.from('wrong') } : kv);
await import('../../src/cli/main.ts');
