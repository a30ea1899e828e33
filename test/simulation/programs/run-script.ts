import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** Runs a script of this folder in a process of its own. Returns the lines of its stdout. It must print no warning. */
export async function runScript(name: string, ...args: string[]): Promise<string[]> {
  const script = join(import.meta.dirname, name);
  const flags = ['--conditions=coterie-source', '--expose-gc'];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [...flags, script, ...args]);
  assert.equal(stderr, '');
  return stdout.trimEnd().split('\n');
}
