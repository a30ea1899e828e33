import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The directory that the CLI uses too. */
export const COMPILE_CACHE: string = process.env['NODE_COMPILE_CACHE'] ?? join(tmpdir(), 'node-compile-cache');

/** Tests also pass without the cache. */
const TIMEOUT_MS = 180_000;
/**
 * `process.exit()` can deadlock just after much compiling (seen on Node 24.21): it waits for V8's background compiler,
 * which waits for the main thread to collect garbage.
 */
const SAVE_AND_END = "process.getBuiltinModule('module').flushCompileCache(); process.kill(process.pid, 'SIGKILL')";

/**
 * Compiles modules and their imports. Else each test file would load the type stripper, and so would each process that is
 * killed before it writes the cache. Node compiles all imports before it runs the first, which here ends the process.
 */
export function fillCompileCache(modules: readonly string[]): void {
  const urls = [`data:text/javascript,${SAVE_AND_END}`, ...modules.map((file) => pathToFileURL(file).href)];
  const input = urls.map((url) => `import ${JSON.stringify(url)};`).join('\n');
  const env = { ...process.env, NODE_COMPILE_CACHE: COMPILE_CACHE };
  // Errors are ignored here: a file that does not compile fails its own test.
  spawnSync(process.execPath, ['--input-type=module'], { input, env, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' });
}
