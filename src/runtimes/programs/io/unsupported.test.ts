// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { simulated } from '../platform.fixture.ts';

const directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'coterie-unsupported-')));
after(() => fs.rmSync(directory, { recursive: true }));

let entryCount = 0;

/** Returns the path of a program that has the given code on its second line. */
function entry(code: string): string {
  entryCount += 1;
  const path = join(directory, `entry-${entryCount}.cjs`);
  fs.writeFileSync(path, `const fs = require('fs'), out = __dirname + '/out';\n${code}\n`);
  return path;
}

const REFUSED: Record<string, string> = {
  'child_process.execSync': `require('child_process').execSync('echo > ' + out)`,
  'cluster.fork': `require('cluster').fork()`,
  'worker_threads.Worker': `new (require('worker_threads').Worker)('', { eval: true })`,
  MessageChannel: 'new MessageChannel()',
  'fs.writeFileSync': `fs.writeFileSync(out, 'a')`,
  'fs.appendFile': `fs.appendFile(out, 'a', () => {})`,
  'fs.promises.mkdir': 'fs.promises.mkdir(out)',
  'fs.createWriteStream': 'fs.createWriteStream(out)',
  'fs.openSync for writing': `fs.openSync(out, 'a')`,
  'fs.open for writing': `fs.open(out, 'r+', () => {})`,
  'fs.readFileSync of /dev/urandom': `fs.readFileSync('/dev/urandom', 'no encoding')`, // a real read would never end
  'fs.watch': 'fs.watch(__dirname).close()',
  'node:sqlite': `new (require('node:sqlite').DatabaseSync)(out)`,
  'process.chdir': 'process.chdir(__dirname)',
  'Atomics.wait': 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)',
};

describe('calls that depend on the real world', () => {
  it("fail a file-based program with the call's name and line, before any effect, even if it catches the error", async () => {
    for (const [name, code] of Object.entries(REFUSED)) {
      const path = entry(`try { ${code} } catch {}`);
      const expected = `${name} cannot be simulated, and "web" called it at ${path}:2:`;
      await assert.rejects(
        simulated(({ start }) => start('web', path)),
        (error: Error) => error.message.includes(expected),
      );
      assert.equal(fs.existsSync(join(directory, 'out')), false);
    }
  });

  it("include node:sqlite's database by each of its names, also through import", async () => {
    for (const name of ['Database', 'DatabaseSync'].filter((each) => each in process.getBuiltinModule('node:sqlite'))) {
      for (const module of [`require('node:sqlite')`, `(await import('node:sqlite'))`]) {
        const path = entry(`(async () => new (${module}.${name})(out))()`);
        await assert.rejects(
          simulated(({ start }) => start('web', path)),
          /node:sqlite cannot be simulated/,
        );
        assert.equal(fs.existsSync(join(directory, 'out')), false);
      }
    }
  });

  it('execute for real on a machine started from a function, with one warning per call site', async (t) => {
    const warn = t.mock.method(process, 'emitWarning', () => {});
    const path = join(directory, 'log');
    await simulated(async ({ run }) => {
      fs.writeFileSync(path, 'test;');
      await run('web', async () => {
        for (const text of 'ab') fs.appendFileSync(path, text);
        execFileSync(process.execPath, ['--version']);
      });
    });
    assert.equal(fs.readFileSync(path, 'utf8'), 'test;ab');
    const warnings = warn.mock.calls.map(
      (call) => /^(\S+) .* at .*unsupported\.test\.ts:/.exec(String(call.arguments[0]))?.[1],
    );
    assert.deepEqual(warnings, ['fs.appendFileSync', 'child_process.execFileSync']);
  });

  it('fail a function-based program that waits for their result', async () => {
    let writing: Promise<void> | undefined;
    const running = simulated(() => {
      writing = fs.promises.writeFile(join(directory, 'late'), 'a');
      return writing;
    });
    await assert.rejects(running, (error: Error) =>
      /fs\.promises\.writeFile cannot.*unsupported\.test/.test(`${error} ${error.cause}`),
    );
    await writing?.catch(() => {});
  });

  it('do not include writes to standard output and error', async () => {
    const path = entry(`fs.writeSync(1, 'a'); fs.writeFileSync(2, 'b'); fs.writeFileSync('/dev/null', 'x');
      fs.write(1, Buffer.from('xcx'), 1, 1, () => fs.createWriteStream('', { fd: 1 }).end('d'));`);
    const printed = await simulated(async ({ start, output }) => {
      await (await start('web', path)).exited;
      return output('web').map(({ stream, text }) => `${stream} ${text}`);
    });
    assert.deepEqual(printed, ['stdout acd', 'stderr b']);
  });

  it('leave no file open', async () => {
    const path = entry('console.log(fs.openSync(__filename))');
    const countOpenFiles = (): number => fs.readdirSync('/dev/fd').length;
    await simulated(async () => {});
    const before = countOpenFiles();
    await simulated(async ({ start }) => (await start('web', path)).exited);
    assert.equal(countOpenFiles(), before);
  });
});
