import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isSupportedRelease, VERSION } from './version.ts';

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');

test('the package, the manual and the deployment files state the same version', () => {
  for (const file of ['package.json', 'package-lock.json']) assert.equal(JSON.parse(read(file)).version, VERSION, file);
  assert.deepEqual(read('deploy/helm/coterie/Chart.yaml').match(/(?<=^(?:version|appVersion): ).*/gm), [
    VERSION,
    VERSION,
  ]);
  for (const file of [
    'README.md',
    'docs/start/node.md',
    'docs/start/lab.md',
    'docs/guide/install.md',
    'docs/operations/install.md',
    'docs/operations/etcd-command.md',
    'deploy/kubernetes.yaml',
  ]) {
    assert.deepEqual(
      new Set(read(file).match(/(?<=coterie(?:-etcd|-chart)?[:_-])\d+\.\d+\.\d+/g)),
      new Set([VERSION]),
      file,
    );
  }
});

test('the package, the README, the manual and the help say in the same words what Coterie is', () => {
  const description = JSON.parse(read('package.json')).description.replace(/^A/, 'a');
  for (const file of ['README.md', 'docs/README.md', 'src/cli/golden/help.txt'])
    assert.ok(read(file).replace(/\s+/g, ' ').includes(description), file);
});

test('the previous release and all later ones are supported', () => {
  const [major, minor] = VERSION.split('.').map(Number);
  const previous = (steps: number): string => `${major}.${Number(minor) - steps}.3`;
  for (const version of [previous(1), VERSION, `${VERSION}-rc.1`, '0.100.0', '1.0.0'])
    assert.equal(isSupportedRelease(version), true, version);
  for (const version of [previous(2), '0.2.0', '', 'latest']) assert.equal(isSupportedRelease(version), false, version);
});
