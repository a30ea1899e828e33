import assert from 'node:assert/strict';
import { appendFile, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { chromium } from 'playwright-core';
import { embedModule, formatLink, NO_LINK } from '../../../src/studio/run-link.ts';
import { coterie } from '../../support/command.ts';
import { httpGet } from '../../support/servers/http-get.ts';
import { CHROMIUM, skip, startStudio } from '../../support/servers/studio-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS } from '../../support/until.ts';

/** Source of a protocol module that reports when it is loaded. */
const PROTOCOL = `import { Process } from 'coterie/kernel';
console.log('LOADED');
class Idle extends Process { onMessage() {} }
export const nodes = { a: () => new Idle() };
export const spec = { invariants: { fine: () => null } };
`;

function traceOf(subject: string, origin = 'sim'): string {
  return `${JSON.stringify({ format: 'coterie-trace', version: 1, origin, subject })}\n`;
}

/** Writes files into a temporary directory, and returns its subdirectory `project`. */
async function projectWith(t: TestContext, files: Readonly<Record<string, string>>): Promise<string> {
  const root = temporaryDirectory(t);
  const project = join(root, 'project');
  for (const [name, text] of Object.entries({ 'package.json': '{ "type": "module" }', ...files })) {
    await mkdir(dirname(join(project, name)), { recursive: true });
    await writeFile(join(project, name), text);
  }
  return project;
}

test('a trace or scenario cannot choose a module outside the project, but --module can', async (t) => {
  const cwd = await projectWith(t, {
    '../project-2/other.ts': PROTOCOL,
    'node_modules/tool/index.mjs': PROTOCOL,
    'outside.trace': traceOf('../project-2/other.ts'),
    'linked.trace': traceOf('link.ts', 'check'),
    'installed.trace': traceOf('node_modules/tool/index.mjs'),
    'outside.jsonc': '{ "system": "../project-2/other.ts" }',
  });
  await symlink('../project-2/other.ts', join(cwd, 'link.ts'));
  for (const typed of [
    'replay outside.trace',
    'replay linked.trace',
    'replay installed.trace',
    'studio outside.trace',
    'sim outside.jsonc',
    'studio outside.jsonc --seed 1',
  ]) {
    const { code, stdout, stderr } = await coterie(typed.split(' '), { cwd });
    assert.deepEqual([code, stdout], [2, ''], typed);
    assert.match(stderr, /outside the project.*--module FILE/, typed);
  }
  for (const typed of ['replay outside.trace', 'sim outside.jsonc --seed 1']) {
    const { code, stdout } = await coterie([...typed.split(' '), '--module', 'link.ts'], { cwd });
    assert.deepEqual([code, stdout.startsWith('LOADED')], [0, true], typed);
  }
  const { port } = new URL(await startStudio(t, ['outside.trace', '--module', 'link.ts'], { cwd }));
  assert.match(await httpGet(port, '/own/_parent/project-2/other.js'), /^200 .*LOADED/s);
});

test('a scenario may choose a module anywhere in the project, but not anywhere below the home directory', async (t) => {
  const project = await projectWith(t, {
    'src/idle.ts': PROTOCOL,
    'runs/idle.jsonc': '{ "system": "../src/idle.ts" }',
  });
  assert.equal((await coterie(['sim', 'idle.jsonc', '--seed', '1'], { cwd: join(project, 'runs') })).code, 0);
  const atHome = await coterie(['sim', 'runs/idle.jsonc'], { cwd: project, env: { HOME: project } });
  assert.match(atHome.stderr, /outside the project/);
});

test('the studio serves only the files that the protocol imports, and picks up edits', async (t) => {
  const cwd = await projectWith(t, {
    'idle.ts': `${PROTOCOL}import './lib/a b.ts';
      import type { Key } from './secret.ts'; // import './secret.ts'
      const hint = "import './secret.ts'";`,
    'lib/a b.ts': "export * from '../linked/shared.ts';",
    '../shared/shared.ts': 'export const shared: number = 1;',
    '../shared/secret.ts': 'export {};',
    'secret.ts': 'export type Key = string;',
    'later.ts': 'export {};',
  });
  await symlink('../shared', join(cwd, 'linked'));
  const original = await readFile(join(cwd, 'idle.ts'));
  const { port } = new URL(await startStudio(t, ['idle.ts'], { cwd }));
  assert.match(await httpGet(port, '/own/lib/a%20b.js'), /^200 export \* from '\.\.\/_parent\/shared\/shared\.js'/);
  assert.match(await httpGet(port, '/own/_parent/shared/shared.js'), /^200 export const shared +=/);
  const others = [
    'secret',
    'later',
    'linked/secret',
    '_parent/shared/secret',
    '..%2Fshared%2Fsecret',
    'lib/%2e%2e/secret',
  ];
  for (const name of others) assert.match(await httpGet(port, `/own/${name}.js`), /^404/, name);

  await appendFile(join(cwd, 'idle.ts'), "await import('./later.ts');");
  assert.match(await httpGet(port, '/own/later.js'), /^200/);
  await writeFile(join(cwd, 'idle.ts'), original);
  assert.match(await httpGet(port, '/own/later.js'), /^404/);
  await writeFile(join(cwd, 'idle.ts'), 'const broken: = 1;');
  assert.match(await httpGet(port, '/own/idle.js'), /^200 throw new SyntaxError\("idle\.ts: /);
});

test('the studio validates the Host header, and survives any request target', async (t) => {
  const { port } = new URL(await startStudio(t, [], { env: { COTERIE_ALLOWED_HOSTS: 'lab.test' } }));
  for (const target of ['//', '//[', '/%', '/%00', '/%ff.js', '*', '/src/kernel/%00.js', '/\\', '/constructor'])
    assert.match(await httpGet(port, target), /^40[04] /, target);
  assert.match(await httpGet(port, '/', 'other.test'), /^403 host "other\.test" .*--allowed-hosts/);
  assert.match(await httpGet(port, '/course.json', 'other.test'), /^403/);
  for (const host of ['lab.test:8080', 'localhost']) assert.match(await httpGet(port, '/', host), /^200/);
});

test('no link or dropped file runs code without consent', { skip }, async (t) => {
  const cwd = await projectWith(t, { 'idle.ts': "export * from './lib/a b.ts';", 'lib/a b.ts': PROTOCOL });
  const address = await startStudio(t, ['idle.ts'], { cwd });
  const site = new URL('.', address).href;
  const code = await embedModule('own/idle.js', async () =>
    PROTOCOL.replace('coterie/kernel', '../src/kernel/index.js'),
  );
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  let seen: string[] = [];
  let agrees = false;
  page.on('console', (message) => message.text() === 'LOADED' && seen.push('loaded'));
  page.on('dialog', (dialog) => {
    seen.push('asked');
    return agrees ? dialog.accept() : dialog.dismiss();
  });
  // Only the fragment changes, so the page's modules load once. The first page removes the previous refusal.
  const visit = async (link: string): Promise<void> => {
    await page.goto(`${site}#`);
    await page.getByRole('button', { name: 'Crash the leader' }).waitFor();
    seen = [];
    await page.goto(link);
  };
  const refusal = page.getByRole('alert').getByText('you did not allow it');

  for (const hash of [
    `#lesson=${code}`,
    `#run=${code}`,
    `#run=${code}&seed=1`,
    await formatLink({ ...NO_LINK, trace: traceOf(code) }),
    await formatLink({ ...NO_LINK, trace: traceOf(code, 'check') }),
    '#run=own/../src/studio/page/work.js',
  ]) {
    await visit(site + hash);
    await page.getByRole('alert').waitFor();
    assert.deepEqual([seen, await refusal.count()], [['asked'], 1], hash.slice(0, 20));
  }

  await visit(`${site}#drop`);
  await page.evaluate(`{
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([${JSON.stringify(traceOf(code))}], 'dropped.trace'));
    dispatchEvent(new DragEvent('drop', { dataTransfer }));
  }`);
  await refusal.waitFor();
  assert.deepEqual(seen, ['asked']);

  await visit(address);
  await page.getByText('fine holds').waitFor();
  assert.deepEqual(seen, ['loaded'], 'the protocol named on the command line needs no consent');

  agrees = true;
  await visit(`${site}#run=${code}&seed=1`);
  await page.getByText('fine holds').waitFor();
  assert.deepEqual([seen[0], seen.lastIndexOf('asked')], ['asked', 0], 'one consent covers the worker too');
});
