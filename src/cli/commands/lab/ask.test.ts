// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { type Printed, runRecorded } from '../../recorded-terminal.fixture.ts';

function ask(...typed: readonly string[]): Promise<Printed> {
  return runRecorded(['ask', ...typed]);
}

function question(name: string): string {
  return fileURLToPath(new URL(`../../../../questions/${name}.json`, import.meta.url));
}

describe('coterie ask', () => {
  const directory = temporaryDirectory();

  async function written(name: string, text: string): Promise<string> {
    const file = join(directory, name);
    await writeFile(file, text);
    return file;
  }

  for (const name of ['1-both-succeed', '7-may-a-tester-complain', '8-two-generals', '10-late-write']) {
    it(`reports the answer to ${name} as the golden file says`, async (t: TestContext) => {
      const { code, stdout, stderr } = await ask(question(name));
      assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
      const golden = fileURLToPath(new URL(`../../golden/ask-${name}.txt`, import.meta.url));
      // The count varies with any change to the protocol.
      const told = stdout.replace(/\d+ distinct states/, 'N distinct states');
      t.assert.fileSnapshot(told, golden, { serializers: [String] });
    });
  }

  it('reports a wrong, misspelt or missing "asks" before the fields that depend on it', async () => {
    for (const [asks, message] of [
      [',\n"asks": "Generals"', /:2: the question's asks .*generals/],
      [',\n"asks": 2', /:2: the question's asks .*generals/],
      [',\n"ask": "generals"', /:2: the question's ask is not known: .* asks/],
      ['', /messages requires "asks": "generals"/],
    ] as const) {
      assert.match((await ask(await written('asks.json', `{ "messages": 3${asks} }`))).stderr, message);
    }
  });

  it('prints JSON', async () => {
    const { code, stdout } = await ask(question('11-two-reads'), '--json');
    const { complete, possible } = JSON.parse(stdout);
    assert.deepEqual([code, complete], [0, true]);
    assert.deepEqual(
      possible.map(({ observed }: { observed: unknown }) => observed),
      [
        [{ report: 'noKey' }, { report: 'noKey' }],
        [{ report: 'noKey' }, { value: '1' }],
        [{ value: '1' }, { value: '1' }],
      ],
    );
    assert.equal(possible[0].execution[0], 'The client sends PUT(k, 1).');
    const generals = JSON.parse((await ask(question('8-two-generals'), '--json')).stdout);
    assert.deepEqual([generals.isPossible, generals.agreeing], [false, '32']);
  });

  it('exits with 3 and makes no unproven claim if the search stopped early', async () => {
    const { code, stdout } = await ask(question('2-both-time-out'), '--states', '20');
    assert.equal(code, 3);
    assert.match(stdout, /^FOUND SO FAR: .*There may be more\.$/m);
    assert.doesNotMatch(stdout, /ANSWER|Nothing else/);
    assert.match((await ask(question('2-both-time-out'), '--states', '9', '--json')).stdout, /"complete":false/);
  });

  it('exits with 2 for a question that it cannot read, and says which field and line', async () => {
    const file = await written(
      'bad.json',
      '{ "semantics": "atMostOnce", // as in the product\n "program": [{ "get": "k" }],\n "retries": "two", }',
    );
    assert.deepEqual(await ask(file), {
      code: 2,
      stdout: '',
      stderr: `coterie: ${file}:3: the question's retries is a whole number from 0 to 10: got "two"; see docs/reference/questions.md\n`,
    });
    const twice = await written('twice.json', '{ "server": { "crashes": 1, "crashes": 0 } }');
    assert.match((await ask(twice)).stderr, /twice\.json:1:29: the question's server\.crashes: appears twice/);
    const { code, stderr } = await ask(join(directory, 'none.json'));
    assert.equal(code, 2);
    assert.match(stderr, /^coterie: cannot read the question '.*none\.json': no such file; for an example, try/);
    const folder = await ask(directory);
    assert.equal(folder.code, 2);
    assert.match(folder.stderr, /it is a directory; expected a JSON file\n$/);
    const latin = join(directory, 'latin.json');
    await writeFile(latin, Buffer.from('{ "title": "d\xe9j\xe0" }', 'latin1'));
    assert.match((await ask(latin)).stderr, /latin\.json': it is not UTF-8/);
  });
});
