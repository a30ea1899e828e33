import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { open } from '../../../src/exports/coterie.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const WRITER = fileURLToPath(new URL('./embedded-writer.ts', import.meta.url));

describe('a store embedded in a process', () => {
  const directory = temporaryDirectory();

  it('other processes are told which process holds the store, and killing it loses no acknowledged write', async () => {
    const acknowledged: string[] = [];
    for (let life = 0; life < 3; life += 1) {
      await using writer = new Subprocess('the writer').spawn(process.execPath, [WRITER, directory]);
      await writer.printed(/^open\n(.+\n){200}/);
      await assert.rejects(open(directory), { code: 'inUse', message: new RegExp(`\\b${writer.pid}\\b`) });
      await writer.kill();
      acknowledged.push(...writer.stdout.split('\n').slice(1, -1));
    }

    await using store = await open(directory);
    const versions = new Map<string, number>();
    for await (const kv of store.range({ prefix: '' })) {
      assert.equal(kv.valueText, kv.keyText);
      versions.set(kv.keyText, kv.version);
    }
    assert(acknowledged.length >= 600);
    assert.deepEqual(
      acknowledged.filter((key) => versions.get(key) !== 1),
      [],
    );
  });
});
