/** Reads and writes the parts of ASN.1 DER (X.690) that node:crypto does not expose. */

export const TAG = { integer: 0x02, oid: 0x06, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const;
const CONSTRUCTED = 0x20;
const LONG_LENGTH = 0x80;

export interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
}

/** Parses the consecutive DER values in `bytes`, without descending into them. Throws for malformed input. */
export function readValues(bytes: Buffer): DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes.readUInt8(at + 1);
    const lengthBytes = first < LONG_LENGTH ? 0 : first - LONG_LENGTH;
    const start = at + 2 + lengthBytes;
    const end = start + (first < LONG_LENGTH ? first : bytes.readUIntBE(at + 2, lengthBytes));
    if (end > bytes.length)
      throw new RangeError(`truncated DER data: a value needs ${end} bytes, but the input has only ${bytes.length}`);
    values.push({ tag: bytes.readUInt8(at), content: bytes.subarray(start, end) });
    at = end;
  }
  return values;
}

export function childrenOf(value: DerValue | undefined): DerValue[] {
  if (value === undefined || !isConstructed(value))
    throw new TypeError('malformed certificate or revocation list: a required DER sequence is missing');
  return readValues(value.content);
}

export function isConstructed({ tag }: DerValue): boolean {
  return (tag & CONSTRUCTED) !== 0;
}

/** Encodes a value with fewer than 128 bytes of content. */
export function shortValue(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag, content.length), content]);
}

export function fromPem(block: string): Buffer {
  return Buffer.from(block.replaceAll(/-----.*?-----/g, ''), 'base64');
}
