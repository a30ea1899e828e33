import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';

export interface ReadmeExample {
  readonly program: string;
  /** The output that the README shows. */
  readonly shown: string;
  /** The program's file name in the README. */
  readonly file: string;
  /** The commands that run it. */
  readonly inCheckout: string;
  readonly inProject: string;
}

/** Returns the README's first program, and how the README says to run it. */
export async function readmeExample(): Promise<ReadmeExample> {
  const readme = await readFile(new URL('../../../README.md', import.meta.url), 'utf8');
  const [, program, shown] = /```ts\n(.*?)```\s*```text\n(.*?)```/s.exec(readme) ?? [];
  assert.ok(program !== undefined && shown !== undefined, 'the README must have a program and its output');
  const [, file, inCheckout, inProject] =
    /Save this as `(.+?)`\. In a checkout, run `(.+?)`, and in your project, `(.+?)`/.exec(readme) ?? [];
  assert.ok(
    file && inCheckout && inProject,
    'the README must say how to run its program in a checkout and in a project',
  );
  return { program, shown, file, inCheckout, inProject };
}
