import assert from 'node:assert/strict';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { collectWarnings } from '../client/kv/warnings.fixture.ts';
import { warnOfDevelopmentTools } from './development-tools.ts';
import { findNodemonProblem } from './nodemon.ts';
import { open } from './open.ts';

const problemOf = (script: string, directory = 'data', project = resolve('/missing/app')) =>
  findNodemonProblem(resolve(project, directory), project, { npm_lifecycle_script: script });

test('a script in which nodemon watches the directory is told what to ignore', async () => {
  for (const script of [
    'nodemon',
    'nodemon server.js',
    'cross-env PORT=1 npx nodemon --exec "tsx app.ts"',
    'concurrently "nodemon app.js" vite',
    'node node_modules/nodemon/bin/nodemon.js app.js',
    'nodemon --ignore test/ --ignore "public/*.json" app.js',
    'nodemon -e ts,json --watch . app.js',
    'nodemon --watch "**/*" app.js',
    'nodemon --watch src --watch "**/*.json" app.js',
    'nodemon --ignore "test/**/*.json" --ignore public/data/ --ignore "data/*.csv" app.js',
    'nodemon --ignore=data/ app.js', // nodemon passes this form on to the program
    'nodemon app.js -- --watch src',
    'nodemon app.js & sass --watch styles',
    'concurrently "nodemon app.js" "tsc -w -p ."',
  ]) {
    assert.match((await problemOf(script)) ?? script, /Add --ignore data\/ after/);
  }
  assert.match(await problemOf('nodemon -i "src/**/*.test.js"', 'src/data'), /--ignore src\/data\//);
  assert.match(await problemOf('nodemon -w . -w .env', '.data'), /--ignore \.data\//);
  assert.match(await problemOf('nodemon', '.'), /--ignore "\*\.json"/);
  assert.match(await problemOf('nodemon -w src', 'src/my data'), /--ignore "src\/my data\/"/);
  assert.match(await problemOf('nodemon', '.data', resolve('/missing/.projects/app')), /--ignore \.data\//);
});

test('nothing is reported if nodemon does not run, or does not watch the directory', async () => {
  for (const [script, directory] of [
    ['node --watch nodemon-demo.js'],
    ['nodemon app.js', '.data'],
    ['nodemon app.js', '.data/a'],
    ['nodemon app.js', '../data'],
    ['nodemon app.js', 'node_modules/store'],
    ['nodemon --ignore data/ app.js'],
    ["nodemon app.js -i './var/**'", 'var/data'],
    ['nodemon --ignore "my data/"', 'my data'],
    ['nodemon --ignore "*.json" app.js'],
    ['nodemon --watch src app.js'],
    ['nodemon --watch "**/*.ts" app.js'],
    ['nodemon -e js,ts app.js'],
    ['nodemon --ignore data app.js'],
    ['nodemon --ignore "data-*" app.js', 'data-1'],
    ['nodemon --ignore "{data,logs}/**" app.js'],
    ['nodemon --ignore "**/data/**" app.js', 'var/data'],
    ['nodemon --exec "tsc && node app.js" --ignore data/'],
    ['concurrently "nodemon --ignore \\"my data/\\" app.js" vite', 'my data'],
  ]) {
    assert.equal(await problemOf(script, directory), null, script);
  }
});

test("nodemon's config files count like its flags", async (t) => {
  const project = temporaryDirectory(t);
  const save = (file, value) => writeFile(join(project, file), JSON.stringify(value));
  await save('package.json', { nodemonConfig: { ignore: ['data/*'] } });
  assert.equal(await problemOf('nodemon', 'data', project), null);
  assert.equal(await problemOf('nodemon & tailwindcss -i app.css', 'data', project), null);
  await save('nodemon.json', { delay: 1, ignore: 7 });
  assert.match(await problemOf('nodemon', 'data', project), /restart forever/);
  await writeFile(join(project, 'dev.json'), '\ufeff{ "watch": "src" }');
  assert.equal(await problemOf('nodemon --config dev.json', 'data', project), null);
});

test('a store inside .next opens, and warns once', async (t) => {
  const project = temporaryDirectory(t);
  await mkdir(join(project, 'release'));
  await symlink(join(project, 'release'), join(project, 'current'), 'junction');
  const directory = join(project, 'current/.next/standalone/data');
  const warnings = collectWarnings(t);
  for (let opened = 0; opened < 2; opened += 1) await (await open(directory)).close();
  assert.equal(warnings.map(({ code }) => code).join(), 'directoryInBuild');
  assert.match(warnings[0].message, /Before that build, stop the server, move the directory/);
});

test('a build folder with another name is found, and a link that leads out of it is safe', async (t) => {
  const project = temporaryDirectory(t);
  const warnings = collectWarnings(t);
  for (const folder of ['build', 'outside']) await mkdir(join(project, folder));
  await writeFile(join(project, 'build/required-server-files.json'), '{}');
  await symlink(join(project, 'outside'), join(project, 'build/linked'), 'junction');
  for (const directory of ['.next-data', 'build/linked', 'build/linked/new', 'build/standalone/data'])
    await warnOfDevelopmentTools(join(project, directory));
  await setImmediate();
  assert.equal(warnings.length, 1);
  assert.match(warnings[0].message, /standalone.data" is inside ".*build"/);
});

test('an absolute path needs no working directory, which a deploy may have deleted', async (t) => {
  const directory = temporaryDirectory(t);
  const cwd = t.mock.method(process, 'cwd', () => assert.fail('the working directory is deleted'));
  await assert.doesNotReject(warnOfDevelopmentTools(directory).finally(() => cwd.mock.restore()));
});
