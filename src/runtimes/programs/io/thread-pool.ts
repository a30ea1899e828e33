/** Makes the work that Node does on its thread pool deterministic: see `complete`. */
import fs from 'node:fs';
import { orderNativeCompletions } from '../node-internals/thread-pool.ts';
import type { Replacements } from '../replacements.ts';
import { closeFilesAtEnd } from './open-files.ts';

export function replaceThreadPool(replacements: Replacements): void {
  orderNativeCompletions(replacements);
  replacements.method(fs, 'openAsBlob', ({ args: [path, options], real }) => {
    real(); // validates the arguments
    return Promise.resolve(new Blob([fs.readFileSync(path as string)], options as { type?: string } | undefined));
  });
  closeFilesAtEnd(replacements);
  replaceWebAssembly(replacements);
}

interface WebAssemblyApi {
  readonly Module: new (...args: unknown[]) => object;
  readonly Instance: new (module: unknown, imports: unknown) => object;
}

/**
 * Compiles synchronously, and resolves within the current turn. A library that caches its module then causes the same
 * order of turns in its first run as in later ones.
 */
function replaceWebAssembly(replacements: Replacements): void {
  const api = Reflect.get(globalThis, 'WebAssembly') as WebAssemblyApi | undefined;
  if (api === undefined) return; // Node was started with --jitless
  const instantiate = (bytes: unknown, imports: unknown, options: unknown): object => {
    const module = new api.Module(bytes, options);
    return { module, instance: new api.Instance(module, imports) };
  };
  const download = async (response: unknown): Promise<ArrayBuffer> => ((await response) as Response).arrayBuffer();
  replacements.method(api, 'compile', async ({ args }) => new api.Module(...args));
  replacements.method(api, 'instantiate', async ({ args: [source, imports, options] }) =>
    source instanceof api.Module ? new api.Instance(source, imports) : instantiate(source, imports, options),
  );
  replacements.method(api, 'compileStreaming', async ({ args }) => new api.Module(await download(args[0]), args[1]));
  replacements.method(api, 'instantiateStreaming', async ({ args: [response, imports, options] }) =>
    instantiate(await download(response), imports, options),
  );
}
