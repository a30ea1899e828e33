/** Preloaded, it lets Node 22 run the sources: it rewrites `using`, as the build does. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';

/** The native program. The one in `.bin` may be a script, which needs a Node on the PATH that can load this hook. */
const ESBUILD = join(
  import.meta.dirname,
  `../../../node_modules/@esbuild/${process.platform}-${process.arch}/bin/esbuild`,
);

registerHooks({
  load(url, context, nextLoad) {
    const input = url.endsWith('.ts') ? readFileSync(new URL(url), 'utf8') : '';
    if (!/\busing \w+ =/.test(input)) return nextLoad(url, context);
    const source = execFileSync(ESBUILD, ['--loader=ts', '--target=node22'], { input, encoding: 'utf8' });
    return { format: 'module', source, shortCircuit: true };
  },
});
