/** Returns a buffer that shares the memory of a view or an array buffer. */
export function bytesOf(data: unknown): Buffer {
  return ArrayBuffer.isView(data)
    ? Buffer.from(data.buffer, data.byteOffset, data.byteLength)
    : Buffer.from(data as ArrayBuffer);
}
