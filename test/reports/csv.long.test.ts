/** Runs the conversion of CSV that docs/operations/collections.md gives. */
import assert from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { servedCollections } from '../../src/cli/commands/collections/served-collections.fixture.ts';
import { execute } from '../support/command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { PACKAGES, skip } from './packages.ts';

const { store, cli } = await servedCollections();
const NAME = 'Zoë, "Z";\tsecond\nline';
const ROWS = [
  ['id', 'full name'],
  ['007', NAME],
];
const csv = (delimiter) =>
  ROWS.map((row) => `${row.map((field) => `"${field.replaceAll('"', '""')}"`).join(delimiter)}\r\n`).join('');

for (const { title, text, converter } of [
  { title: 'commas', text: csv(','), converter: 'csv2json' },
  { title: "Excel's CSV UTF-8 with semicolons", text: `\ufeff${csv(';')}`, converter: "dsv2json -r ';'" },
  { title: 'tabs', text: csv('\t'), converter: 'tsv2json' },
]) {
  test(`the manual's command converts ${title} to documents that can be imported`, { skip }, async (t) => {
    const cwd = temporaryDirectory(t);
    symlinkSync(PACKAGES, join(cwd, 'node_modules'));
    writeFileSync(join(cwd, 'users.csv'), text);
    const command = `npx -p d3-dsv ${converter} users.csv -n -o users.csv.jsonl`;
    const converted = await execute('sh', ['-c', command], { cwd, env: { npm_config_offline: 'true' } });
    assert.equal(converted.code, 0, converted.stderr);
    await cli(`collection import users/ ${join(cwd, 'users.csv.jsonl')} --key-field id`);
    assert.deepEqual((await store.get('users/007')).json(), { id: '007', 'full name': NAME });
  });
}
