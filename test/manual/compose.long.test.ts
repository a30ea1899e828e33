/** Runs the Compose file's members as processes, without Docker. Only paths, hosts and ports are replaced. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { VERSION } from '../../src/kernel/version.ts';
import { patternOf } from '../support/page.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { Subprocess } from '../support/subprocess.ts';
import { until } from '../support/until.ts';
import { codeOf, read, stepsOf } from './pages.ts';

const PAGE = 'docs/operations/running.md';
const CONTAINER_PORTS = ['2379', '2380', '2381'];
const { services, volumes } = parse(read('deploy/compose.yaml'), { merge: true });
const names = Object.keys(services);
const imageVariables = /^ENV (.*)/m.exec(read('Dockerfile'))[1].split(' ');
const imageEnvironment = Object.fromEntries(imageVariables.map((pair) => pair.split('=')));

test('the Compose file and its page agree on the version, the services and the ports', () => {
  assert.ok(codeOf(PAGE, 'sh').includes(`-t coterie:${VERSION} `));
  for (const name of names) {
    assert.equal(services[name].image, `coterie:${VERSION}`);
    assert.equal(services[name].environment.COTERIE_ADVERTISE, name);
    assert.deepEqual(services[name].volumes, [`${name}:/var/lib/coterie`]);
  }
  assert.deepEqual(Object.keys(volumes), names);
  const { app } = parse(codeOf(PAGE, 'yaml')).services;
  assert.deepEqual(Object.keys(app.depends_on), names);
  assert.equal(app.environment.SERVERS, names.map((name) => `${name}:2379`).join());
  const published = names.flatMap((name) => services[name].ports).map((port) => port.replace(/:2379$/, ''));
  assert.ok(read(PAGE).includes(`connect('${published.join()}'`));
});

test("the Compose file's members form a cluster, and the page's commands print what it shows", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'coterie-compose-'));
  const ports = await freePorts(names.length * CONTAINER_PORTS.length);
  const running = new Map();
  t.after(async () => {
    await Promise.all(Array.from(running.keys(), (name) => stop(name, 'SIGKILL')));
    rmSync(directory, { recursive: true });
  });

  function environmentOf(name) {
    const portOf = (host, port) => ports[names.indexOf(host) * CONTAINER_PORTS.length + CONTAINER_PORTS.indexOf(port)];
    const text = JSON.stringify({ ...imageEnvironment, ...services[name].environment, COTERIE_ADVERTISE: '127.0.0.1' })
      .replaceAll('0.0.0.0', name)
      .replaceAll(/(coterie-\w):(\d+)/g, (_, host, port) => `127.0.0.1:${portOf(host, port)}`)
      .replaceAll('/var/lib/coterie', join(directory, name));
    return JSON.parse(text);
  }

  async function start(name) {
    const env = { ...process.env, ...environmentOf(name) };
    const member = new Subprocess(name).fork(MAIN, ['serve'], { env });
    running.set(name, member);
    await until(
      async () => {
        assert.ok(member.isRunning, member.complaints);
        const response = await fetch(`http://${env.COTERIE_METRICS}/readyz`).catch(() => null);
        return response?.ok || undefined;
      },
      () => `${name} did not become healthy: ${member.complaints}`,
    );
  }

  function stop(name, signal) {
    return running.get(name).end(signal);
  }

  await Promise.all(names.map(start));
  for (const { words, shown } of stepsOf(PAGE)) {
    const [, , action, name, , ...command] = words;
    if (action === 'start') await start(name);
    else if (action === 'stop') await stop(name, 'SIGTERM');
    else {
      let printed = '';
      await until(
        async () => {
          const { code, stdout } = await runRecorded(command, { env: environmentOf(name) });
          printed = stdout;
          // On a busy machine, `status` can meet an election or a member that answers late.
          return code === 0 || command[0] !== 'status' || undefined;
        },
        () => printed,
      );
      assert.match(`\n${printed}`, patternOf(`\n${shown}`));
    }
  }
});
