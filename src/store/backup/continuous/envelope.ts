/**
 * The bytes around the body of each object:
 *
 *     object = "coterie chain\n" · version, one byte · gzip(body) · SHA-256 of all preceding bytes
 *
 * Everything here is synchronous, because the application may keep Node's thread pool busy. The file is apart from
 * `format.ts`, so that the thread of a destination loads little.
 */
import { hash } from 'node:crypto';
import { constants, gunzipSync, gzipSync } from 'node:zlib';
import { errorMessage } from '../../../kernel/realms.ts';
import { BackupError } from '../error.ts';

const MAGIC = Buffer.from('coterie chain\n');
/**
 * Envelope format version. Version 2 marks an object that has the store's clock. Release 0.10 refuses it, because it
 * would mistake key deadlines for leases.
 */
export type Version = 1 | 2;
const VERSION_MAX = 2;
const CHECKSUM_BYTES = 32;
const CHUNK_BYTES_MAX = 16 * 2 ** 20;

export function seal(body: Uint8Array, version: Version = 1): Uint8Array {
  const content = Buffer.concat([MAGIC, Uint8Array.of(version), gzipSync(body, { level: constants.Z_BEST_SPEED })]);
  return Buffer.concat([content, hash('sha256', content, 'buffer')]);
}

/**
 * Returns the decoded body.
 * @param what  how messages refer to the object
 * @throws BackupError  `backupDamaged`, or `backupFormat` for an object of a later version
 */
export function unseal(object: Uint8Array, what: string, decode: (body: Uint8Array) => unknown): unknown {
  const content = object.subarray(0, -CHECKSUM_BYTES);
  if (!hash('sha256', content, 'buffer').equals(object.subarray(content.length)))
    throw damagedObject(what, 'its checksum is wrong');
  if (!MAGIC.equals(content.subarray(0, MAGIC.length))) throw damagedObject(what, 'its header is wrong');
  const version = content[MAGIC.length];
  if (version !== 1 && version !== VERSION_MAX) {
    const found = `a later version of coterie wrote ${what} (format ${version}, this version reads up to ${VERSION_MAX})`;
    throw new BackupError('backupFormat', `${found}: use that version or a newer one`);
  }
  try {
    return decode(gunzip(content.subarray(MAGIC.length + 1)));
  } catch (error) {
    throw damagedObject(what, errorMessage(error));
  }
}

/**
 * Decompresses a stream, with a chunk size taken from the gzip trailer. The default chunk is too large for a segment,
 * and too small for a part.
 */
function gunzip(stream: Uint8Array): Uint8Array {
  const bodyBytes = Buffer.from(stream.subarray(-4)).readUInt32LE();
  return gunzipSync(stream, { chunkSize: Math.min(bodyBytes + constants.Z_MIN_CHUNK, CHUNK_BYTES_MAX) });
}

export function damagedObject(what: string, why: string): BackupError {
  return new BackupError('backupDamaged', `${what} is damaged: ${why}`);
}
