import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pretendWindows } from '../windows.fixture.ts';
import { invocationOf } from './batch-files.ts';

const tools = mkdtempSync(join(tmpdir(), 'coterie tools '));
after(() => rmSync(tools, { recursive: true }));
for (const name of ['mvn', 'mvn.cmd', 'go.exe', 'go.cmd']) writeFileSync(join(tools, name), '');

test('a batch file runs through cmd.exe, which must not interpret its arguments', (t) => {
  pretendWindows(t, { PATH: `"${tools}"` });
  for (const name of ['mvn', 'mvn.cmd', './mvn']) {
    const { file, words } = invocationOf([name, '-q', '-Dfile=C:\\a b\\', '"&x', '%A%', ''], tools);
    assert.equal(file, 'cmd.exe');
    assert.equal(words.at(-1), `""${join(tools, 'mvn.cmd')}" -q "-Dfile=C:\\a b\\\\" """&x" "%%cd:~,%A%%cd:~,%" """`);
  }
  assert.throws(() => invocationOf(['mvn', 'a\nb']), /cannot take an argument with a line break/);
});

test('an executable and a missing program are left to Node', (t) => {
  pretendWindows(t, { PATH: tools });
  for (const file of ['go', 'missing'])
    assert.deepEqual(invocationOf([file, 'a b']), { file, words: ['a b'], isBatchFile: false });
});

test('a batch file in the working directory is not run in place of a tool on PATH', (t) => {
  pretendWindows(t, { PATH: '' });
  assert.equal(invocationOf(['mvn'], tools).isBatchFile, false);
});

test('a batch file passes its arguments on unchanged', {
  skip: process.platform !== 'win32' && 'needs Windows',
}, () => {
  writeFileSync(join(tools, 'words.cjs'), 'console.log(JSON.stringify(process.argv.slice(2)));');
  writeFileSync(join(tools, 'words.cmd'), `@"${process.execPath}" words.cjs %*\r\n`);
  const typed = ['two words', '', 'a&b|c', '{"to":"ada"}', '50%', '%OS%', '!OS!', '^', 'C:\\my data\\'];
  const { file, words } = invocationOf(['./words', ...typed], tools);
  const { stdout } = spawnSync(file, words, { cwd: tools, windowsVerbatimArguments: true, encoding: 'utf8' });
  assert.deepEqual(JSON.parse(stdout), typed);
});
