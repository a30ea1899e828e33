import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { temporaryDirectory } from '../temporary-directory.ts';
import { skipWithout, tool } from '../tools.ts';

export const NEEDS_HANGING_DISK = { skip: process.platform === 'linux' ? skipWithout('gcc') : 'needs Linux' };

/** Makes disk syncs hang in the processes that the test starts from now on. */
export class HangingDisk {
  readonly #control: string;

  constructor(t: TestContext) {
    t.after(() => {
      delete process.env['LD_PRELOAD'];
    });
    const directory = temporaryDirectory(t);
    const [source, library] = [join(import.meta.dirname, 'hanging-disk.c'), join(directory, 'hanging-disk.so')];
    const flags = ['-std=c23', '-Wall', '-Wextra', '-Werror', '-shared', '-fPIC'];
    execFileSync(tool('gcc'), [...flags, '-o', library, source, '-ldl']);
    this.#control = join(directory, 'hanging');
    Object.assign(process.env, { LD_PRELOAD: library, HANGING_PATH: this.#control });
  }

  /** Makes syncs of the files in `directory` hang. */
  hang(directory: string): void {
    writeFileSync(this.#control, directory);
  }

  recover(): void {
    rmSync(this.#control);
  }
}
