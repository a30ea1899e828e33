import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { it } from 'node:test';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { pretendWindows } from '../windows.fixture.ts';
import { argumentWords, flagWords, quotedCommand, shellLine, shellWord } from './words.ts';

function readBack(shell: string, words: readonly string[]): string[] {
  const line = shellLine(words);
  assert.equal(printable(line), line);
  return execFileSync(shell, ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' })
    .split('\0')
    .slice(0, -1);
}

it('a shell reads a quoted word back as it was', { skip: skipWithoutPosix() }, () => {
  const words = ['plain', './a/b-c.d', '', 'two words', "it's", '$HOME', '*', '"', 'a\\b', '~', '=ls', 'é'];
  assert.deepEqual(readBack('sh', words), words);
  assert.equal(shellWord('./a/b-c.d'), './a/b-c.d');
});

it('quoting escapes control characters, so that none is printed', { skip: skipWithoutPosix() }, () => {
  const words = ['a\nb', "-\x1b[2J%s'\\n!", '\u009b1\u202e😀$HOME`true`"'];
  assert.deepEqual(readBack('sh', words), words);
  assert.deepEqual(readBack('bash', [...words, "it's\n"]), [...words, "it's\n"]);
});

it('a value or an argument that starts with a dash is not taken for a flag', () => {
  assert.deepEqual(argumentWords(['a'], flagWords('name', 'b')), ['a', '--name', 'b']);
  assert.deepEqual(argumentWords(['-a'], flagWords('name', '-b')), ['--name=-b', '--', '-a']);
});

it('on Windows, a word is quoted for both PowerShell and cmd.exe', (t) => {
  pretendWindows(t);
  const words = ['--to=a/b.c', 'C:\\a', 'C:\\my data\\', "it's", 'a,b', '@a', '--', '', '{"a":1}'];
  assert.equal(shellLine(words), String.raw`--to=a/b.c "C:\a" "C:\my data\\" "it's" "a,b" "@a" "--" "" "{""a"":1}"`);
});

it('on Windows, PowerShell expands nothing in a word, and control characters are not printed', (t) => {
  pretendWindows(t);
  assert.equal(shellWord('$(a)`”\n'), '"`$(a)```”$([char]10)"');
});

it('Git Bash gets the quotes of a POSIX shell', (t) => {
  pretendWindows(t, { MSYSTEM: 'MINGW64' });
  assert.equal(shellWord('C:\\a'), "'C:\\a'");
});

it('a command quoted inside a sentence parses to the same words in a shell', { skip: skipWithoutPosix() }, () => {
  const words = ['my dir', '', '$a ', ' b', "it's", "' c '", 'a"b', '`d`', 'e\\', 'f!', 'g\th', '*', 'i j'];
  const line = quotedCommand(shellLine(['printf', '%s|', ...words])).slice(1, -1);
  assert.equal(execFileSync('sh', ['-c', line], { encoding: 'utf8' }), `${words.join('|')}|`);
  assert.equal(quotedCommand(shellLine(['ls', 'my dir'])), `'ls "my dir"'`);
});
