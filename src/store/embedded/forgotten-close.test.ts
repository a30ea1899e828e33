// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '../../../test/support/ports.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { open } from '../../exports/coterie.ts';
import { serveEtcd } from '../server/etcd.ts';
import { FakeMember } from '../server/member/fake-member.fixture.ts';

describe('a program that forgets to close its store', () => {
  const directory = temporaryDirectory();

  /** Returns what a program prints until it ends by itself, or until the test's time is over. */
  async function run(program: string, signal: AbortSignal, warning = /^$/): Promise<string> {
    const index = JSON.stringify(join(import.meta.dirname, '../../exports/coterie.ts'));
    await writeFile(join(directory, 'program.mts'), `import { connect, open } from ${index};\n${program}`);
    const { stdout, stderr } = await promisify(execFile)(process.execPath, ['program.mts'], { cwd: directory, signal });
    assert.match(stderr, warning);
    return stdout;
  }

  it('exits, and keeps its acknowledged writes', async ({ signal }) => {
    const program = `const store = await open('./data');
      await store.put('greeting', 'hello');
      console.log((await store.get('greeting')).valueText);`;
    assert.equal(await run(program, signal), 'hello\n');
    await using store = await open(join(directory, 'data'));
    assert.equal((await store.get('greeting'))?.valueText, 'hello');
  });

  it('exits when it is a member of a cluster', async ({ signal }) => {
    const [port] = await freePorts(1);
    const program = `const store = await open('./member', { name: 'a', cluster: { a: '127.0.0.1:${port}' } });
      store.put('greeting', 'hello').then(() => console.log('acknowledged'));`;
    const once = /^.* runs without TLS.*\n.*--trace-warnings.*\n$/;
    assert.equal(await run(program, signal, once), 'acknowledged\n');
    assert.equal(await run(program, signal, once), 'acknowledged\n');
  });

  it('exits when the calls in flight have finished, awaited or not', async ({ signal }) => {
    const program = `const store = await open('./data');
      for (const key of ['a', 'b']) store.put(key, 'x').then(() => console.log('acknowledged'));`;
    assert.equal(await run(program, signal), 'acknowledged\nacknowledged\n');
  });

  it('exits when it is a client, whether or not its cluster is reachable', async ({ signal }) => {
    const server = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
    try {
      const program = `connect('${server.address}').put('a', 'x').then(() => console.log('acknowledged'));
        connect('127.0.0.1:1').put('a', 'x').catch(({ code }) => console.log(code));`;
      assert.deepEqual((await run(program, signal)).trim().split('\n').sort(), ['acknowledged', 'unavailable']);
    } finally {
      await server.close();
    }
  });
});
