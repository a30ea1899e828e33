/**
 * A smoke test of the installed package, for every system. It needs only Node. Run it in a project that has installed
 * Coterie: `node /path/to/checkout/test/smoke/smoke.ts`.
 */
import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createRequire } from 'node:module';
import { delimiter, dirname, join, resolve, sep } from 'node:path';
import { after, afterEach, test } from 'node:test';
import { readmeExample } from '../e2e/examples/readme-example.ts';
import { freePorts, isFree } from '../support/ports.ts';
import { until } from '../support/until.ts';

const INSTALLED = resolve('node_modules/coterie');
/** The distance between the ports of the members that `coterie up` starts. */
const PORT_STEP = 10_000;
const { open } = createRequire(resolve('package.json'))('coterie');
const cwd = mkdtempSync(resolve('smoke Zoë 数据 '));
// With MSYSTEM, commands would be printed for Git Bash, and Node's shell is cmd.exe.
const options = { cwd, env: { ...process.env, MSYSTEM: undefined } };
const programs: Program[] = [];

class Program {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  #output = '';

  constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child;
    this.#closed = once(child, 'close');
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.#output += text;
      });
    }
    programs.push(this);
  }

  /** Waits for the program to end with this exit code, and returns what it has printed. */
  async output(code = 0): Promise<string> {
    await this.#closed;
    assert.equal(this.#child.exitCode, code, this.#output);
    return this.#output;
  }

  async waitFor(pattern: RegExp): Promise<void> {
    const find = (): string | undefined => {
      assert.equal(this.#child.exitCode ?? this.#child.signalCode, null, this.#output);
      return pattern.exec(this.#output)?.[0];
    };
    await until(find, () => `expected ${pattern} in:\n${this.#output}`);
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    this.#child.kill(signal);
    await this.#closed;
  }
}

const node = (...words: string[]): Program => new Program(spawn(process.execPath, words, options));
const coterie = (...words: string[]): Program => node(join(INSTALLED, 'bin/coterie.cjs'), ...words);

function save(name: string, text: string): string {
  writeFileSync(join(cwd, name), text);
  return name;
}

function exampleOf(page: string, index: number): string {
  const blocks = readFileSync(join(INSTALLED, 'docs', page), 'utf8').match(/(?<=```[jt]s\n).*?(?=```)/gs);
  return blocks?.[index] ?? assert.fail(`${page} has no example ${index}`);
}

/** Runs the command that `pattern` finds in `output` with the system's shell, and the path that the manual sets. */
function paste(output: string, pattern: RegExp, flags = ''): Program {
  const command = pattern.exec(output)?.[1] ?? assert.fail(`expected ${pattern} in:\n${output}`);
  const PATH = [resolve('node_modules/.bin'), dirname(process.execPath), process.env.PATH].join(delimiter);
  return new Program(spawn(`${command} ${flags}`, { cwd, env: { ...options.env, PATH }, shell: true }));
}

/** Returns a client port for which all ports of three members are free. */
async function clusterPort(): Promise<number> {
  const [port = 0] = await freePorts(2);
  const ports = [0, 1, 2].flatMap((index) => [port + index * PORT_STEP, port + index * PORT_STEP + 1]);
  return (await Promise.all(ports.map(isFree))).includes(false) ? clusterPort() : port;
}

afterEach(() => Promise.all(programs.splice(0).map((program) => program.kill('SIGTERM'))));
after(() => rmSync(cwd, { recursive: true, maxRetries: 10 }));

test("the README's example prints what the README shows", async () => {
  const { program, shown } = await readmeExample();
  assert.equal(await node(save('example.mjs', program)).output(), shown);
});

test('a directory has one owner, whose write survives a kill', async () => {
  const program = `import { open } from 'coterie';
    const store = await open('killed');
    await store.put('greeting', 'hello');
    console.log('written');
    setInterval(() => {}, 1000);`;
  const owner = node(save('owner.mjs', program));
  await owner.waitFor(/written/);
  await assert.rejects(open(join(cwd, 'killed')), /in use by process/);
  await owner.kill('SIGKILL');
  const store = await open(join(cwd, 'killed'));
  const found = await store.get('greeting').finally(() => store.close());
  assert.equal(found.valueText, 'hello');
});

test('a shared directory outlasts its owner', async () => {
  const program = `import { open } from 'coterie';
    const store = await open('shared', { shared: true });
    console.log('count', await store.increment('count'));
    setInterval(() => {}, 1000);`;
  const owner = node(save('shared.mjs', program));
  await owner.waitFor(/count/);
  const store = await open(join(cwd, 'shared'), { shared: true });
  try {
    const changes = store.watch('count', { revision: 1 })[Symbol.asyncIterator]();
    await changes.next();
    await owner.kill('SIGKILL');
    assert.equal(await store.increment('count'), 2);
    assert.equal((await changes.next()).value.kv.valueText, '2');
  } finally {
    await store.close();
  }
});

test('a backup into a new directory can be restored', async () => {
  const value = 'x'.repeat(3000);
  const source = await open(join(cwd, 'source'));
  await Promise.all(Array.from({ length: 200 }, (_, index) => source.put(`key/${index}`, value)));
  await source.close();
  await coterie('backup', `.${sep}backups${sep}`, '--from', 'source').output();
  const [file = ''] = readdirSync(join(cwd, 'backups'));
  await coterie('restore', join('backups', file), '--data', 'restored').output();
  const restored = await open(join(cwd, 'restored'));
  const found = await restored.get('key/199').finally(() => restored.close());
  assert.equal(found.valueText, value);
});

test('a server keeps a key through a defragmentation, and runs a script under a lock', async () => {
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const endpoints = `--endpoints=${client}`;
  await coterie('serve', '--data=served', `--client=${client}`, `--peer=${peer}`).waitFor(/put greeting/);
  await coterie('put', 'greeting', 'hello', endpoints).output();
  // Unlike `fetch`, this leaves no connection open.
  const sent = request(`http://${client}/v3/maintenance/defragment`, { method: 'POST', agent: false }).end('{}');
  const [response] = await once(sent, 'response');
  assert.equal(response.resume().statusCode, 200);
  assert.equal(await coterie('get', 'greeting', endpoints).output(), 'hello\n');

  save('words.cjs', 'console.log(JSON.stringify(process.argv.slice(2)));');
  save('script.cmd', `@"${process.execPath}" words.cjs %*\r\n`);
  writeFileSync(join(cwd, 'script'), `#!/bin/sh\nexec "${process.execPath}" words.cjs "$@"\n`, { mode: 0o755 });
  const words = ['two words', 'a&b', 'C:\\my data\\'];
  const printed = await coterie('lock', 'nightly', endpoints, '--', './script', ...words).output();
  assert.ok(printed.includes(JSON.stringify(words)), printed);
});

test('three members replicate a key', async () => {
  const port = await clusterPort();
  await coterie('up', '--data=cluster', `--client-port=${port}`).waitFor(/^ready/m);
  await coterie('put', 'greeting', 'hello', `--endpoints=127.0.0.1:${port}`).output();
  assert.equal(await coterie('get', 'greeting', `--endpoints=127.0.0.1:${port + PORT_STEP}`).output(), 'hello\n');
});

test("simulate finds the bug in the guide's example", async () => {
  save('shop.mjs', exampleOf('guide/testing.md', 1));
  const printed = await node(save('mail.test.mjs', exampleOf('guide/testing.md', 2))).output(1);
  assert.match(printed, /shop crashed just after put .*shop\.mjs:\d+/);
});

test('check finds a bug, and names the file that has thrown an error', async () => {
  const bank = exampleOf('start/lab.md', 0);
  assert.match(await coterie('check', save('bank.mjs', bank)).output(1), /counted twice/);
  const broken = save('broken.mjs', bank.replace('deposit.amount', 'deposit.missing.amount'));
  assert.match(await coterie('check', broken).output(1), /at Bank\.onMessage \(broken\.mjs:\d+:\d+\)/);
});

test("the command that 'lab new' prints grades the skeleton", async () => {
  const created = await coterie('lab', 'new', 'rpc', join('my labs', 'rpc')).output();
  assert.match(await paste(created, /To test your solution: (.*)/, '--only one-client').output(1), /points/);
});
