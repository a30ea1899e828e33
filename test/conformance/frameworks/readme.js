import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Subprocess } from '../../../test/support/subprocess.ts';
import { IS_SERVER } from './backend.js';

/** Runs the program in an example's README, from a file beside the example's folder. It opens its own store. */
export function testReadme(example) {
  test.skipIf(IS_SERVER)("the README's program prints what its comments say", async () => {
    const examples = join(import.meta.dirname, 'examples');
    const [code] = (await readFile(join(examples, example, 'README.md'), 'utf8')).match(/(?<=```ts\n).*?(?=```)/s);
    const file = join(examples, `${example}-readme.ts`);
    await writeFile(file, code);
    const cwd = await mkdtemp(join(tmpdir(), 'coterie-readme-'));
    onTestFinished(() => rm(cwd, { recursive: true }));
    await using program = new Subprocess(example).spawn(process.execPath, ['--conditions=coterie-source', file], {
      cwd,
    });
    expect(await program.ended, program.complaints).toBe(0);
    expect(program.stdout.trimEnd().split('\n')).toEqual(code.match(/(?<=console\.log.*; \/\/ ).*/g));
  });
}
