import { bytesOf } from '../bytes-of.ts';
import { complete, completed } from '../completion.ts';
import type { ReplacedCall, Replacements } from '../replacements.ts';
import { nodeBinding } from './binding.ts';
import { isFileRequest, jobPrototype } from './thread-pool.ts';

type Call = ReplacedCall<object>;

/** Replacements for each kind of native file function. A call's first argument is a path or descriptor. */
interface FileCalls {
  change(call: Call, label: string): unknown;
  open(call: Call, flags: unknown): unknown;
  read(call: Call): unknown;
  write(call: Call, readData: () => Buffer): unknown;
  syncOrClose(call: Call): unknown;
}

const binding = nodeBinding('fs');

/**
 * Replaces the native functions of node:fs.
 *
 * @param changes  the public functions that change the file system, most of which have a native one of the same name
 */
export function replaceNativeFileCalls(replacements: Replacements, changes: readonly string[], calls: FileCalls): void {
  const replaceNative = (names: readonly string[], simulate: (call: Call, label: string) => unknown): void => {
    for (const name of names) replacements.method(binding, name, (call) => simulate(call, `fs.${name}`));
  };
  replaceNative([...changes, 'mkstemp', 'rmSync', 'cpSyncCopyDir', 'cpSyncOverrideFile'], calls.change);
  for (const [name, label] of Object.entries({ WriteFileJob: 'fs.writeFile', CpDirJob: 'fs.cp' })) {
    replacements.method(jobPrototype(name), 'run', (call) => calls.change(call, label));
  }
  replaceNative(['open', 'openFileHandle'], (call) => calls.open(call, call.args[1]));
  replaceNative(['read', 'readBuffers', 'readFileUtf8'], calls.read);
  const writers: Record<string, (args: unknown[]) => Buffer> = {
    writeBuffer: ([, view, offset, length]) =>
      bytesOf(view)
        .subarray(Number(offset ?? 0))
        .subarray(0, (length ?? undefined) as number | undefined),
    writeBuffers: ([, views]) => Buffer.concat((views as unknown[]).map(bytesOf)),
    writeString: ([, text, , encoding]) => Buffer.from(String(text), encoding as BufferEncoding),
    writeFileUtf8: ([, text]) => Buffer.from(String(text)),
  };
  for (const [name, dataOf] of Object.entries(writers)) {
    replaceNative([name], (call) => calls.write(call, () => dataOf(call.args)));
  }
  replaceNative(['close', 'fdatasync', 'fsync'], calls.syncOrClose);
}

/** Completes a native file call without executing it, in the caller's style: synchronous, callback or promise. */
export function skipNativeCall({ program, args }: Call, result?: number): unknown {
  if (args.includes(binding['kUsePromises'])) return completed(program, Promise.resolve(result), 0);
  const request = args.find(isFileRequest);
  if (request === undefined) return result;
  program.loop.realIo.allow(request.getAsyncId());
  return complete(
    program,
    null,
    () => request.oncomplete(null, result),
    () => 0,
  );
}
