// npm's `prepare` step. It builds when another project installs this one from a git URL, because npm does not run
// `prepack` then. npm 11 also runs it for a linked directory, but npm 12 blocks it there, so that directory needs
// `npm run build` first. Installing the checkout's own dependencies builds nothing: the checkout runs from its sources,
// and the build tools may be omitted.
import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';

const root = realpathSync(new URL('..', import.meta.url));
const { npm_config_local_prefix: project, npm_config_global: isGlobal, npm_command: command } = process.env;
const isOwnProject = project !== undefined && realpathSync(project) === root;
// `npm pack DIRECTORY` has just run `prepack`. `npm pack GIT-URL` has not, and its clone has no build.
const isBuilt = command === 'pack' && existsSync(new URL('../dist', import.meta.url));

if (!isBuilt && (!isOwnProject || command === 'link' || isGlobal === 'true')) {
  const { status } = spawnSync('npm run --silent --no-global build', { cwd: root, shell: true, stdio: 'inherit' });
  process.exitCode = status ?? 1;
}
