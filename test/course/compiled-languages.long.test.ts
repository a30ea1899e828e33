import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { buildSolution } from '../../src/lab/course/build.ts';
import { blocksOf, patternOf } from '../support/page.ts';
import { ROOT } from '../support/paths.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithout, tool } from '../support/tools.ts';
import { coterie, skeleton, skipFor, solution } from './grading.ts';

const FILES = { go: 'solution.go', java: 'src/main/java/Solution.java' };
const TEST = ['lab', 'test', '--only', 'one-client', '--exec-timeout=120s'];

function edit(file, before, after) {
  writeFileSync(file, readFileSync(file, 'utf8').replace(before, after));
}

async function run(cwd, program, ...words) {
  const { stdout } = await promisify(execFile)(program, words, { cwd }).catch((error) =>
    assert.fail(`${error.message}${error.stdout}`),
  );
  return stdout;
}

for (const [language, file] of Object.entries(FILES)) {
  const skip = skipFor(language);

  test(`a compiler error in ${language} is shown with its place, also to Gradescope`, { skip }, async (t) => {
    const directory = await skeleton(t, 'rpc', language);
    edit(join(directory, file), 'ending = message', 'ending = mesage');
    const { code, stdout, stderr } = await coterie([...TEST, '--gradescope'], directory);
    assert.deepEqual([code, JSON.parse(stdout).score], [2, 0]);
    for (const text of [stderr, JSON.parse(stdout).output])
      assert.match(text, new RegExp(`^(?:\\./)?${file}:\\d+:[^]*mesage`, 'm'));
  });

  test(`a submission in ${language} is graded without lab.json, and left as it is`, { skip }, async (t) => {
    const [directory, TMPDIR] = [await solution(t, 'rpc', language), temporaryDirectory(t)];
    rmSync(join(directory, 'lab.json'));
    const before = readdirSync(directory, { recursive: true });
    const { code, stderr } = await coterie([...TEST, '--lab', 'rpc'], directory, { TMPDIR });
    assert.equal(code, 0, stderr);
    assert.deepEqual(readdirSync(directory, { recursive: true }), before);
    assert.deepEqual(globSync('coterie-build-*', { cwd: TMPDIR }), []);
  });
}

test('a solution that was started with Go 1.23 is still graded', { skip: skipFor('go') }, async (t) => {
  const directory = await solution(t, 'rpc', 'go');
  edit(join(directory, 'go.mod'), /^go .*/m, 'go 1.23');
  const { code, stdout, stderr } = await coterie(TEST, directory);
  assert.equal(code, 0, stdout + stderr);
});

test('a solution that was started with Java 17 runs with its own library', { skip: skipFor('java') }, async (t) => {
  const directory = await skeleton(t, 'rpc', 'java');
  edit(join(directory, 'pom.xml'), /(?<=<maven\.compiler\.release>)\d+/, '17');
  const library = join(directory, 'src/main/java/coterie');
  rmSync(library, { recursive: true });
  mkdirSync(library);
  const main = 'public static void main(String[] args) { System.out.print("an earlier library"); }';
  writeFileSync(join(library, 'Coterie.java'), `package coterie; public class Coterie { ${main} }`);
  writeFileSync(join(directory, FILES.java), 'class Solution {}');
  using executable = buildSolution(directory, 'java');
  const [program, ...words] = executable.command;
  assert.equal(await run(directory, program, ...words), 'an earlier library');
});

test('a failed build gives Gradescope no score only if a skeleton fails too', {
  skip: skipFor('go') || skipFor('java'),
}, async (t) => {
  const [go, java] = [await skeleton(t, 'rpc', 'go'), await skeleton(t, 'rpc', 'java')];
  const assertScore = async (directory, env, expectedScore, expectedOutput) => {
    const { score, output } = JSON.parse((await coterie([...TEST, '--gradescope'], directory, env)).stdout);
    assert.equal(score, expectedScore, output);
    assert.match(output, expectedOutput);
  };
  await assertScore(go, { GOCACHE: 'off' }, undefined, /^NOT GRADED.*GOCACHE/s);
  edit(join(go, 'go.mod'), /^go .*/m, 'go 1.999');
  await assertScore(go, { GOTOOLCHAIN: 'local' }, 0, /requires go >= 1\.999/);
  const home = temporaryDirectory(t);
  mkdirSync(join(home, '.m2'));
  writeFileSync(join(home, '.m2/settings.xml'), '<settings><offline>true</offline></settings>');
  await assertScore(java, { MAVEN_OPTS: `-Duser.home=${home}`, XDG_CACHE_HOME: home }, undefined, /offline/);
  writeFileSync(join(java, FILES.java), 'class Solution { int reason = "put: permission denied"; }');
  await assertScore(java, {}, 0, /incompatible types/);
});

test('Maven is needed for the first build in Java, and not afterwards', { skip: skipFor('java') }, async (t) => {
  const [directory, PATH, XDG_CACHE_HOME] = [
    await solution(t, 'rpc', 'java'),
    temporaryDirectory(t),
    temporaryDirectory(t),
  ];
  for (const name of ['java', 'javac', 'mkfifo', 'sh']) symlinkSync(tool(name), join(PATH, name));
  assert.match((await coterie(TEST, directory, { PATH, XDG_CACHE_HOME })).stderr, /cannot run 'mvn'.*install Maven/);
  assert.equal((await coterie(TEST, directory, { XDG_CACHE_HOME })).code, 0);
  const { code, stdout, stderr } = await coterie(TEST, directory, { PATH, XDG_CACHE_HOME });
  assert.equal(code, 0, stdout + stderr);
});

test("the course page's commands start a lab, and prepare a grading machine", {
  skip: skipFor('go') || skipFor('java'),
}, async (t) => {
  const [start, output, , prepare] = blocksOf(readFileSync(join(ROOT, 'docs/lab/course.md'), 'utf8'));
  const directory = temporaryDirectory(t);
  const define = `coterie() { '${process.execPath}' '${join(ROOT, 'src/cli/main.ts')}' "$@"; }`;
  const printed = await run(directory, 'sh', '-c', `${define}\n${start.text}true`);
  assert.match(printed.slice(printed.indexOf('FAIL')), patternOf(output.text));
  await run(directory, 'sh', '-ec', `${define}\n${prepare.text.replaceAll('/tmp/', '')}`);
});

test('state in a static field is reported, and no test sees that of an earlier one', {
  skip: skipFor('java'),
}, async (t) => {
  const counts = await solution(t, 'rpc', 'java', [['    long seq;', '    static long seq;']]);
  assert.match((await coterie(TEST, counts)).stdout, /two different replies.*static fields/);

  const prints = await solution(t, 'rpc', 'java', [
    ['  record Config', '  static int runs;\n  record Config'],
    ['Coterie.serve(', 'System.out.println("run " + ++runs);\nCoterie.serve('],
  ]);
  const { code, stderr } = await coterie([...TEST.with(3, 'one-client,many-clients'), '--logs'], prints);
  assert.equal(code, 0);
  assert.match(stderr, /^run 1\nrun 1\n(?:run 1\n)?$/);
});

test('a Java solution that opens a file gets a new process for each restart', { skip: skipFor('java') }, async (t) => {
  const logs =
    'static { try { new java.util.logging.FileHandler("debug.log"); } catch (Exception e) { throw new Error(e); } }';
  const directory = await solution(t, 'rpc', 'java', [['  record Config', `${logs} record Config`]]);
  assert.equal((await coterie(TEST, directory)).code, 0);
  // A handler takes the next name while an earlier one holds its lock, and only two instances run at a time.
  assert.deepEqual(globSync('debug.log.[2-9]', { cwd: directory }), []);
});

test('a Java solution may be a compact source file, with an instance main', { skip: skipFor('java') }, async (t) => {
  const directory = await solution(t, 'rpc', 'java', [
    ['public final class Solution {', ''],
    ['public static void main(String[] args)', 'void main()'],
  ]);
  edit(join(directory, FILES.java), /}\s*$/, '');
  const { code, stdout, stderr } = await coterie(TEST, directory);
  assert.equal(code, 0, stdout + stderr);
});

test('endless recursion in Go is named, with its place', { skip: skipFor('go') }, async (t) => {
  const directory = await solution(t, 'rpc', 'go', [['c.seq++', 'c.OnMessage(node, src, message)']]);
  assert.match((await coterie(TEST, directory)).stdout, /fatal error: stack overflow.*solution\.go:\d+/s);
});

test('a real timer or a value receiver in Go is an error that says what to use', { skip: skipFor('go') }, async (t) => {
  const directory = await solution(t, 'rpc', 'go');
  const file = join(directory, 'solution.go');
  edit(file, '(s *Server) OnMessage', '(s Server) OnMessage');
  assert.match(
    (await coterie(TEST, directory)).stdout,
    /Server\.OnMessage has a value receiver.*declare it on \*Server/,
  );
  edit(file, 'c.seq++', 'time.AfterFunc(time.Second, func() {})');
  assert.match((await coterie(TEST, directory)).stderr, /solution\.go:\d+: time\.AfterFunc .* use node\.SetTimer/);
});

test('the Go code of the course passes gofmt and go vet', { skip: skipFor('go') }, async (t) => {
  assert.equal(await run(ROOT, 'gofmt', '-l', 'course', 'test/course'), '');
  const module = await skeleton(t, 'rpc', 'go');
  for (const file of globSync('{course/*,test/course/solutions/*/go}/*.go', { cwd: ROOT })) {
    mkdirSync(join(module, file, '..'), { recursive: true });
    cpSync(join(ROOT, file), join(module, file));
  }
  await run(module, 'go', 'vet', './...');
});

test('the Java code of the course compiles with Maven, and passes Checkstyle', { skip: skipFor('java') }, async (t) => {
  const project = temporaryDirectory(t);
  cpSync(join(ROOT, 'course/common/java'), project, { recursive: true });
  cpSync(join(ROOT, 'course/common/Solution.java'), join(project, FILES.java));
  await run(project, 'mvn', '--batch-mode', '--quiet', 'compiler:compile');
  for (const file of globSync('{course/*/*,test/course/solutions/**/*}.java', { cwd: ROOT }))
    cpSync(join(ROOT, file), join(project, 'src/main/java', file));
  const conformancePom = readFileSync(join(ROOT, 'test/conformance/clients/jetcd/pom.xml'), 'utf8');
  const [checkstyle] = /<plugin>\s*<artifactId>maven-checkstyle-plugin<.*?<\/plugin>/s.exec(conformancePom);
  edit(join(project, 'pom.xml'), '<plugins>', `<plugins>${checkstyle}`);
  // The grader looks for the class Solution outside any package.
  await run(project, 'mvn', '--batch-mode', 'checkstyle:check', '-Dcheckstyle.violation.ignore=PackageDeclaration');
});

test('the Python library and solutions pass Pyflakes', { skip: skipWithout('pyflakes3') }, async () => {
  await run(ROOT, 'pyflakes3', 'course/common/coterie.py', 'test/course/solutions');
});
