import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { it } from 'node:test';
import { printable } from '../../../kernel/text/printable.ts';
import { argumentWords, flagWords, shellLine, shellWord } from './words.ts';

function readBack(shell: string, words: readonly string[]): string[] {
  const line = shellLine(words);
  assert.equal(printable(line), line);
  return execFileSync(shell, ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' })
    .split('\0')
    .slice(0, -1);
}

it('a shell reads a quoted word back as it was', () => {
  const words = ['plain', './a/b-c.d', '', 'two words', "it's", '$HOME', '*', '"', 'a\\b', '~', '=ls', 'é'];
  assert.deepEqual(readBack('sh', words), words);
  assert.equal(shellWord('./a/b-c.d'), './a/b-c.d');
});

it('a word with control characters is quoted without them', () => {
  const words = ['a\nb', "-\x1b[2J%s'\\n!", '\u009b1\u202e😀$HOME`true`"'];
  assert.deepEqual(readBack('sh', words), words);
  assert.deepEqual(readBack('bash', [...words, "it's\n"]), [...words, "it's\n"]);
});

it('a value or an argument that starts with a dash is not taken for a flag', () => {
  assert.deepEqual(argumentWords(['a'], flagWords('name', 'b')), ['a', '--name', 'b']);
  assert.deepEqual(argumentWords(['-a'], flagWords('name', '-b')), ['--name=-b', '--', '-a']);
});
