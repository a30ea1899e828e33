import { open } from 'node:fs/promises';

type ErrorClass = new (message: string) => Error;

/** Reads a file, pipe or device. Throws as soon as the input is known to exceed `bytesMax`. */
export async function readLimited(file: string, bytesMax: number, Failure: ErrorClass = Error): Promise<Buffer> {
  await using handle = await open(file);
  if ((await handle.stat()).size > bytesMax) throw tooLarge(`'${file}'`, bytesMax, Failure);
  return await collectLimited(handle.createReadStream({ autoClose: false }), `'${file}'`, bytesMax, Failure);
}

export async function collectLimited(
  chunks: AsyncIterable<Uint8Array>,
  what: string,
  bytesMax: number,
  Failure: ErrorClass = Error,
): Promise<Buffer> {
  const collected: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw tooLarge(what, bytesMax, Failure);
    collected.push(chunk);
  }
  return Buffer.concat(collected);
}

function tooLarge(what: string, bytesMax: number, Failure: ErrorClass): Error {
  return new Failure(`${what} is larger than the limit of ${bytesMax} bytes: shorten or split it`);
}
