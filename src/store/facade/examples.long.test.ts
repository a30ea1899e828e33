import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { it } from 'node:test';
import { promisify } from 'node:util';
import { type EtcdServer, serveEtcd } from '../server/etcd.ts';
import { FakeMember } from '../server/member/fake-member.fixture.ts';

interface Example {
  readonly name: string;
  readonly code: string;
}

/** Reads the code blocks of this folder's doc comments. */
async function examples(): Promise<Example[]> {
  const found: Example[] = [];
  const sources = (await readdir(import.meta.dirname, { recursive: true })).filter((name) =>
    /^(?:(?:kv|embedded)\/(?:[a-z-]+\/)*)?[a-z-]+\.ts$/.test(name),
  );
  for (const file of sources.map((name) => join(import.meta.dirname, name))) {
    const source = await readFile(file, 'utf8');
    for (const [index, [, block = '']] of [...source.matchAll(/```ts\n(.*?)```/gs)].entries()) {
      found.push({ name: `${basename(file)} ${index + 1}`, code: block.replaceAll(/^ *\* ?/gm, '') });
    }
  }
  return found;
}

/**
 * Returns an example as a runnable program: a fragment gets a store first, and cluster addresses point to the test
 * server.
 */
function runnable({ code }: Example, server: EtcdServer): string {
  const index = join(import.meta.dirname, '../../exports/coterie.ts');
  const whole = code.includes('import ')
    ? code
    : `import { compare, op, open } from 'coterie';\nawait using store = await open('./data');\n${code}`;
  return whole.replaceAll("'coterie'", JSON.stringify(index)).replaceAll(/'127\.0\.0\.1:\d+'/g, `'${server.address}'`);
}

it('the examples in doc comments run', async ({ signal }) => {
  const all = await examples();
  assert(all.length >= 5, `found ${all.length} examples`);
  const server = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
  try {
    for (const example of all) await runsWithoutComplaint(example, server, signal);
  } finally {
    await server.close();
  }
});

async function runsWithoutComplaint(example: Example, server: EtcdServer, signal: AbortSignal): Promise<void> {
  const cwd = await mkdtemp(join(tmpdir(), 'coterie-example-'));
  try {
    // Strip the types here, because loading the type stripper in each child process would take longer than its example.
    await writeFile(join(cwd, 'example.mjs'), stripTypeScriptTypes(runnable(example, server)));
    const { stderr } = await promisify(execFile)(process.execPath, ['example.mjs'], { cwd, signal });
    assert.equal(stderr, '', example.name);
  } finally {
    await rm(cwd, { recursive: true });
  }
}
