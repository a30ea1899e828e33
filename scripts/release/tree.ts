/**
 * Assembles the directory that the archive, the Debian package and the images all contain: the files of the npm
 * package, its locked dependencies, Node as `libexec/node`, and the launcher `bin/coterie`.
 */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { thirdPartyLicenses } from './licenses.ts';
import { packedFiles } from './packed-files.ts';
import { install, ROOT, run } from './shared.ts';

/** Its package.json and lock file pin the Node that a release includes. */
const NODE_PROJECT = join(import.meta.dirname, 'node');
const NODE = join(NODE_PROJECT, `node_modules/node-linux-${process.arch}`);
/** The optional peer that `--aws-credentials` needs. The user of a release has no npm with which to add it. */
const AWS_PEER = '@aws-sdk/credential-provider-node';

export function assembleTree(tree: string): void {
  run('npm', ['ci', '--prefix', NODE_PROJECT, '--include=optional', '--ignore-scripts', '--no-audit'], NODE_PROJECT);

  // `npm pack` itself would leave a `dist` in the checkout, which would then run in place of the sources.
  for (const path of packedFiles()) cpSync(join(ROOT, path), join(tree, path));
  run(process.execPath, [join(ROOT, 'scripts/build.js'), join(tree, 'dist')]);

  cpSync(join(ROOT, 'package-lock.json'), join(tree, 'package-lock.json'));
  // The native modules are optional dependencies, and some libraries need their peers.
  const selection = ['--omit=dev', '--include=optional', '--include=peer'];
  const flags = ['--prefix', tree, ...selection, '--ignore-scripts', '--prefer-offline', '--no-audit'];
  run('npm', ['ci', ...flags], tree);
  // It is also a development dependency, so the lock file has its version and those of its own dependencies.
  const { devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  run('npm', ['install', '--no-save', '--save-prod', ...flags, `${AWS_PEER}@${devDependencies[AWS_PEER]}`], tree);
  // These commands would look for a Node on the PATH.
  rmSync(join(tree, 'node_modules/.bin'), { recursive: true, force: true });

  cpSync(join(NODE, 'bin/node'), join(tree, 'libexec/node'));
  install(join(tree, 'bin/coterie'), readFileSync(join(import.meta.dirname, 'launcher.sh')), 0o755);
  install(join(tree, 'THIRD-PARTY-LICENSES'), thirdPartyLicenses(tree, NODE));
  run('chmod', ['-R', 'u=rwX,go=rX', tree]);
  // npm skips an optional dependency that it cannot download, without an error.
  run(join(tree, 'libexec/node'), ['--eval', `require('lmdb'); require('koffi'); require('${AWS_PEER}')`], tree);
}
