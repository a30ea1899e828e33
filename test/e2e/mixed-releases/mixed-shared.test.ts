/** During a deploy, processes of the previous release and of this version share one directory. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { findPrivateSocket } from '../../../src/runtimes/host/directory/private-socket.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { ROOT } from '../../support/paths.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';

/**
 * Source of a program that increments a counter for each input line, and prints the line with the result. The increment
 * uses the native protocol, and the status uses gRPC. It closes the store at the end of its input.
 */
const COUNTER = `
  import { createInterface } from 'node:readline';
  const [library, directory] = process.argv.slice(1);
  const { open } = await import(library);
  const store = await open(directory, { shared: true });
  for await (const line of createInterface({ input: process.stdin }))
    console.log(line, await store.increment('count'), (await store.status()).name);
  await store.close();
`;

test(`${RELEASE_0_10.version} and this version serve each other, and take over from each other after a kill or a close`, async (t) => {
  const { checkout: released, open } = await unpackRelease(RELEASE_0_10.commit);
  const directory = temporaryDirectory(t);
  await (await open(directory)).close(); // the previous release could not take over a store that this version created
  const start = (name: string, checkout: string): Subprocess => {
    const library = pathToFileURL(join(checkout, 'src/exports/coterie.ts')).href;
    const words = ['--input-type=module', '-e', COUNTER, library, directory];
    return new Subprocess(name).spawn(process.execPath, words, { stdio: 'pipe' });
  };
  let count = 0;
  const increment = async (caller: Subprocess, { owner }: { owner: Subprocess }): Promise<void> => {
    count += 1;
    caller.child.stdin.write(`${count}:\n`);
    assert.equal(await caller.line(new RegExp(`^${count}:`)), `${count}: ${count} a`);
    assert.equal(findPrivateSocket(directory)?.pid, owner.pid);
  };

  await using first = start('the first process of this version', ROOT);
  await increment(first, { owner: first });
  await using old = start('the release', released);
  await increment(old, { owner: first });
  await first.kill();
  await increment(old, { owner: old });

  await using second = start('the second process of this version', ROOT);
  await increment(second, { owner: old });
  await old.kill();
  await increment(second, { owner: second });

  await using secondOld = start('the second process of the release', released);
  await increment(secondOld, { owner: second });
  second.child.stdin.end();
  await once(second.child, 'exit');
  await increment(secondOld, { owner: secondOld });
});
