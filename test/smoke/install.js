// `npm run test:smoke`: installs the last commit with the README's commands, and runs the smoke test in that project.
import { execFileSync, execSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const directory = realpathSync.native(mkdtempSync(join(tmpdir(), 'coterie smoke ')));
const project = join(directory, 'project');
// npm's variables describe the checkout, and not the new project.
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^npm_(?:package|lifecycle|config_local)/i.test(name),
);
const options = { cwd: project, env: Object.fromEntries(inherited), stdio: 'inherit' };
try {
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  // `npm pack` installs and builds in the checkout, so it gets a clone.
  execFileSync('git', ['clone', '--quiet', join(import.meta.dirname, '../..'), '../checkout'], options);
  execSync('npm pack ../checkout --loglevel=warn', options);
  const tarball = readdirSync(project).find((name) => name.endsWith('.tgz'));
  execSync(`npm install ./${tarball} --no-fund --no-audit`, options);
  execFileSync(process.execPath, [join(import.meta.dirname, 'smoke.ts')], options);
} finally {
  rmSync(directory, { recursive: true, maxRetries: 10 });
}
