import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runInSandbox, whyUnsupported } from '../real-nodes/sandbox.ts';
import { skipWithout } from '../tools.ts';

const skip = whyUnsupported() ?? skipWithout('helm', 'kubectl', 'kube-apiserver', 'kube-controller-manager', 'etcd');
if (skip && process.env['CI'] === 'true') throw new Error(skip);

test('the documented steps install the chart, scale it, replace a member, back up and restore', {
  skip,
  timeout: 1_200_000,
}, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-helm-'));
  t.after(() => rm(directory, { recursive: true }));
  assert.ok(await runInSandbox(join(import.meta.dirname, 'operations.ts'), directory), 'see the output above');
});
