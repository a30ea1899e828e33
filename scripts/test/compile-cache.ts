import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The directory that the CLI uses too. */
export const COMPILE_CACHE: string = process.env['NODE_COMPILE_CACHE'] ?? join(tmpdir(), 'node-compile-cache');

/**
 * Compiles modules and their imports. Else each test file would load the type stripper, and so would each process that is
 * killed before it writes the cache. Node compiles all imports before it runs the first, which here ends the process.
 */
export function fillCompileCache(modules: readonly string[]): void {
  const urls = ['data:text/javascript,process.exit()', ...modules.map((file) => pathToFileURL(file).href)];
  const input = urls.map((url) => `import ${JSON.stringify(url)};`).join('\n');
  const env = { ...process.env, NODE_COMPILE_CACHE: COMPILE_CACHE };
  // Errors are ignored here: a file that does not compile fails its own test.
  spawnSync(process.execPath, ['--input-type=module'], { input, env });
}
