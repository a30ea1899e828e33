// npm's `prepare` step, on whatever Node the machine has. It builds when another project installs this one from a git
// URL or a directory, because npm does not run `prepack` then. Installing the checkout's own dependencies builds
// nothing: the checkout runs from its sources, and the build tools may be omitted.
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
