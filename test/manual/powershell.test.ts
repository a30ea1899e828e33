import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

/** PowerShell turns `a,b` into `a b` and drops `--` on the way through npm's shims. Version 5.1 lacks `&&` and `<`. */
const NOT_PORTABLE = /,| -- |&&|<|\\$/;

test('the commands of the start pages mean the same in PowerShell', () => {
  const commands = ['README.md', ...globSync('docs/start/*.md')].flatMap(
    (page) => readFileSync(page, 'utf8').match(/^(?:\$ )?(?:coterie|mkdir|node|npm|npx) [^#\n]*/gm) ?? [],
  );
  assert.notEqual(commands.length, 0);
  const unportable = commands.filter((command) => NOT_PORTABLE.test(command.replace(/".*?"/g, '')));
  assert.deepEqual(unportable, []);
});
