// `npm run test:smoke`: installs the last commit from git, and runs the smoke test in that project.
import { execFileSync, execSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const project = realpathSync.native(mkdtempSync(join(tmpdir(), 'coterie smoke ')));
// npm's variables describe the checkout, and not the new project.
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^npm_(?:package|lifecycle|config_local)/i.test(name),
);
const options = { cwd: project, env: Object.fromEntries(inherited), stdio: 'inherit' };
try {
  const dependencies = { coterie: `git+${new URL('../..', import.meta.url)}` };
  writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies }));
  writeFileSync(join(project, '.npmrc'), 'allow-git=root\n');
  execSync('npm install --no-fund --no-audit', options);
  execFileSync(process.execPath, [join(import.meta.dirname, 'smoke.ts')], options);
} finally {
  rmSync(project, { recursive: true, maxRetries: 10 });
}
