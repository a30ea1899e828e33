import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusingCsv } from './csv.ts';

async function passed(file, chunkBytes, path = null) {
  const bytes = Buffer.from(file);
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
  }
  return Buffer.concat(await Array.fromAsync(refusingCsv(chunks(), { name: 'the input', path })));
}

test('CSV is refused with the converter for its delimiter, however it is saved and chunked', async () => {
  for (const [file, converter] of [
    ['id,name\n1,Ada', 'csv2json -n'],
    ['id,name\r', 'csv2json -n'],
    [`id,name\n${'1,Ada\n'.repeat(20)}`, 'csv2json -n'],
    ['\ufeff"id","a;b;c"\r\n"1","x;\r\ny;z"\r\n', 'csv2json -n'],
    ['id,settings\n1,"{""a"":1}"\n', 'csv2json -n'],
    ['[id],[name]\n{0a1b2c3d-0000-0000-0000-000000000000},5" disk\n', 'csv2json -n'],
    ['id;price, net\n1;1,50\n2;2,50\n', 'dsv2json -r .;. -n'],
    ['Users of May\n\nid;name\n1;Ada\n', 'dsv2json -r .;. -n'],
    ['id\tsettings\n1\t{"a":1,"b":2}\n', 'tsv2json -n'],
    [Buffer.from('id|name\n1|Zoë\n', 'latin1'), 'dsv2json -r .\\|. -n'],
    [Buffer.from('\ufeffid\tname\r\n1\tAda\r\n', 'utf16le'), 'tsv2json -n --input-encoding utf-16le'],
  ]) {
    const message = new RegExp(`^the input is CSV.*--key-field.* npx -p d3-dsv ${converter}$`);
    for (const chunkBytes of [1, 1_000]) await assert.rejects(passed(file, chunkBytes), { message }, String(file));
  }
});

test('a single column is CSV only in a file of that name', async () => {
  const file = 'email\nada@example.com\n';
  await assert.rejects(passed(file, 100, 'a.CSV'), /csv2json a\.CSV -n -o a\.CSV\.jsonl$/);
  assert.equal(String(await passed(file, 100, 'a.txt')), file);
});

test('JSON is passed on whatever its name, even if it is malformed or follows lines that look like CSV', async () => {
  for (const file of [
    '',
    '\t\n\t\n',
    '\ufeff {"a":1,"b":2}\n'.repeat(20),
    '[\n1,2,\n3,4,\n5]',
    `${'a,b\n'.repeat(9)}{"a":1,"b":2}\n`,
    '{a:1,b:2}\n{a:2,b:3}\n',
    '  "a": 1,\n  "b": 2,\n',
  ])
    for (const chunkBytes of [1, 1_000]) assert.equal(String(await passed(file, chunkBytes, 'a.csv')), file);
});

test('a line of JSON is passed on before the next one arrives', async () => {
  const line = Buffer.from('{"key":"u1","value":{}}\n');
  async function* chunks() {
    yield line;
    assert.fail('the next line was awaited');
  }
  assert.equal((await refusingCsv(chunks(), { name: 'a pipe', path: null }).next()).value, line);
});
