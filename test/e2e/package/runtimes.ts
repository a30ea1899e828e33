/** The runtimes that the manual lists, and a project with the built package in which they run programs. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { copyBuild } from '../../support/built.ts';
import { NODES } from '../../support/nodes.ts';
import { ROOT } from '../../support/paths.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { pathsIn, temporaryDirectory } from '../../support/temporary-directory.ts';
import { findTool, skipWithout } from '../../support/tools.ts';

/** The runtimes to test, except for the Node version on which all other tests run. */
export const RUNTIMES = [
  ...NODES.filter(({ node }) => node !== process.execPath).map(({ name, node, skip }) => ({
    name,
    command: [node],
    skip,
  })),
  { name: 'Deno 2.9', command: [findTool('deno'), 'run', '-A'], skip: skipWithout('deno') },
  { name: 'Bun 1.5', command: [findTool('bun')], skip: skipWithout('bun') },
];

const PROGRAM = 'program.mjs';

/** A temporary directory that exists while the calling file's tests run. */
export class Project {
  readonly directory: string = temporaryDirectory();
  readonly newPath: () => string = pathsIn(this.directory);
  /** Environment that keeps the runtimes off the network and out of the user's caches. */
  readonly env: Readonly<Record<string, string>> = {
    DENO_NO_UPDATE_CHECK: '1',
    DENO_DIR: this.newPath(),
    BUN_RUNTIME_TRANSPILER_CACHE_PATH: '0',
    DO_NOT_TRACK: '1',
  };

  install(): void {
    const modules = join(this.directory, 'node_modules');
    for (const path of ['package.json', 'bin'])
      cpSync(join(ROOT, path), join(modules, 'coterie', path), { recursive: true });
    copyBuild(join(modules, 'coterie/dist'));
    const { dependencies, version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    for (const name of Object.keys(dependencies)) {
      mkdirSync(dirname(join(modules, name)), { recursive: true });
      symlinkSync(join(ROOT, 'node_modules', name), join(modules, name));
    }
    writeFileSync(join(this.directory, 'package.json'), JSON.stringify({ dependencies: { coterie: version } }));
    cpSync(join(import.meta.dirname, 'runtime-program.js'), join(this.directory, PROGRAM));
  }

  /** Starts runtime-program.js. `call` performs one of its steps, and `end` lets it exit and resolves with its stderr. */
  start(t: TestContext, [file, ...words]: readonly string[]) {
    const options = { cwd: this.directory, env: { ...process.env, ...this.env }, stdio: 'pipe' } as const;
    const program = new Subprocess('program').spawn(file, [...words, PROGRAM], options);
    t.after(() => program.kill());
    const replies = createInterface({ input: program.child.stdout })[Symbol.asyncIterator]();
    async function call(...step: unknown[]): Promise<unknown> {
      program.child.stdin.write(`${JSON.stringify(step)}\n`);
      const { done, value } = await replies.next();
      if (done)
        assert.fail(
          `the program has ended with ${(await program.ended) ?? program.child.signalCode}: ${program.complaints}`,
        );
      const reply = JSON.parse(value);
      if ('code' in reply) throw Object.assign(new Error(reply.message), reply);
      return reply.result;
    }
    async function end(): Promise<string> {
      program.child.stdin.end();
      assert.equal(await program.ended, 0, program.complaints);
      return program.complaints;
    }
    return { call, end, pid: program.pid, kill: () => program.kill() };
  }
}
