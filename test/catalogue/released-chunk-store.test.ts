import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { importModule } from '../../src/cli/modules/import-module.ts';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { parseTrace } from '../../src/exports/kernel.ts';
import { ChunkServer } from '../../src/protocols/chunk-store/chunk-server.ts';
import { larger } from '../../src/protocols/chunk-store/index.ts';
import { Host } from '../../src/runtimes/host/host.ts';
import { openTrace } from '../../src/studio/open.ts';
import { unpack } from '../releases/archives.ts';
import { until } from '../support/until.ts';

const VERSE = 'Roses are red,\nviolets are blue,\nthis is in pieces,\nand comes back to you.\n';
/** The releases that have the chunk store, and the last poem that their `run chunk-store` stores. */
const RELEASES = [
  { version: '0.2', commit: 'bb9b3f3', poem: VERSE.repeat(40) },
  { version: '0.3', commit: '39c9ff22', poem: VERSE.repeat(18) },
  { version: '0.4', commit: '136f8113', poem: VERSE.repeat(18) },
  { version: '0.5', commit: '67963e5b', poem: VERSE.repeat(18) },
  { version: '0.6', commit: '5aeba2db', poem: VERSE.repeat(18) },
  { version: '0.7', commit: 'efeaf377', poem: VERSE.repeat(18) },
  { version: '0.8', commit: '72b55418', poem: VERSE.repeat(18) },
  { version: '0.9', commit: 'fbe3511c', poem: VERSE.repeat(18) },
  { version: '0.10', commit: '822f9756', poem: VERSE.repeat(18) },
] as const;

for (const { version, commit, poem } of RELEASES) {
  test(`the files that ${version} stored are read whole and repaired, and none of its pieces is deleted`, async (t) => {
    await readAndRepair(await unpack(t, commit, 'chunks'), poem);
  });
}

async function readAndRepair(directory: string, poem: string): Promise<void> {
  const files = { poem, empty: '', ...JSON.parse(await readFile(join(directory, 'files.json'), 'utf8')) };
  const hosts = new Map<string, Host>();
  const fetched = new Map<string, string>();
  const fetchAll = async () => {
    fetched.clear();
    for (const file of Object.keys(files)) hosts.get('files')?.deliver('', { type: 'fetch', file });
    await until(
      () => fetched.size === Object.keys(files).length || undefined,
      () => `only these files were read: ${[...fetched.keys()]}`,
    );
    assert.deepEqual(Object.fromEntries(fetched), files);
  };
  const handlesOn = (server) => {
    const process = hosts.get(server)?.inspect('');
    assert.ok(process instanceof ChunkServer);
    return [...process.pieces.values()].map(({ name }) => name.handle);
  };
  try {
    for (const [node, definition] of Object.entries(larger.nodes)) {
      const host = await Host.open({
        ...{ node, definition, directory: join(directory, 'data', node), listen: { host: '127.0.0.1', port: 0 } },
        peers: new Map(),
        cluster: Object.keys(larger.nodes).join(','),
        onOutput: (_process, { file, text }) => void fetched.set(file, text),
      });
      hosts.set(node, host);
    }
    const stored = new Map([...'abcde'].map((server) => [server, handlesOn(server)]));
    const peers = new Map([...hosts].map(([node, { endpoint }]) => [node, endpoint ?? assert.fail()]));
    for (const host of hosts.values()) host.setPeers(peers);
    await fetchAll();

    // The parity coding of these releases tolerates only one loss without a repair.
    const handles = [...(hosts.get('files')?.inspect('').files.values() ?? [])].flatMap(({ handles }) => handles);
    const left = [...'abcde'];
    for (const lost of 'abc') {
      await until(
        () => handles.every((handle) => left.filter((at) => handlesOn(at).includes(handle)).length >= 3) || undefined,
        () => `some chunk is on fewer than three of ${left}`,
      );
      left.shift();
      await hosts.get(lost)?.close();
      hosts.delete(lost);
    }
    await fetchAll();
    for (const server of left) {
      assert.deepEqual(new Set(stored.get(server)).difference(new Set(handlesOn(server))), new Set());
    }
  } finally {
    await Promise.all([...hosts.values()].map((host) => host.close()));
  }
}

test('replay and the studio list all steps of the chunk store traces of 0.3', async (t) => {
  const directory = await unpack(t, '39c9ff22', 'chunks');
  for (const name of ['checked.trace', 'simulated.trace']) {
    const file = join(directory, name);
    const trace = parseTrace(await readFile(file, 'utf8'));
    const { code, stdout } = await runRecorded(['replay', file]);
    assert.equal(code, 0);
    assert.match(stdout, /recorded by coterie 0\.3\.0/);
    const run = await openTrace(trace, { module: importModule, text: (path) => readFile(path, 'utf8') });
    assert.equal(run.timeline.count, trace.steps.length);
  }
});
