/** Runs the command lines, settings and probes of the deployment files. Only paths, hosts and ports are replaced. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { execute } from '../../support/command.ts';
import { ROOT } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout } from '../../support/tools.ts';
import { eventually } from '../../support/until.ts';

type Environment = Record<string, string>;

const directory = temporaryDirectory();

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
const lineOf = (file: string, start: string): string =>
  new RegExp(`^${start}(.*)`, 'm').exec(read(file))?.[1] ?? assert.fail(start);
const IMAGE: Environment = Object.fromEntries(
  lineOf('Dockerfile', 'ENV ')
    .split(' ')
    .map((pair) => pair.split('=')),
);

/** Replaces the addresses and paths of a machine with the test's ports and directory. */
function moved(text: string, ports: readonly number[]): string {
  return text
    .replaceAll(/[\d.]+:(\d+)/g, (_, port) => `127.0.0.1:${ports[port - 2379]}`)
    .replaceAll('/var/lib/coterie', join(directory, String(ports[0])))
    .replaceAll('/etc/coterie', directory);
}

/** Starts a member, and resolves when it serves. It must exit cleanly after the test. */
async function start(t: TestContext, typed: readonly string[], env: Environment): Promise<void> {
  const [serving, stop] = [Promise.withResolvers<null>(), Promise.withResolvers<void>()];
  const ended = runRecorded(typed, { env, interrupted: () => stop.promise, notifyParent: () => serving.resolve(null) });
  assert.equal(await Promise.race([serving.promise, ended]), null);
  t.after(async () => {
    stop.resolve();
    assert.equal((await ended).code, 0);
  });
}

test('the Docker image serves, and passes its health check, only once its security is configured', async (t) => {
  const typed = JSON.parse(lineOf('Dockerfile', 'CMD '));
  const refused = await runRecorded(typed, { env: { ...IMAGE, COTERIE_DATA: join(directory, 'never') } });
  assert.match(refused.stderr, /--insecure/);
  const env = JSON.parse(moved(JSON.stringify(IMAGE), await freePorts(3)));
  const [, ...check] = JSON.parse(lineOf('Dockerfile', 'HEALTHCHECK .* CMD '));
  assert.equal((await execute(process.execPath, check, { env })).code, 1);
  await start(t, typed, { ...env, COTERIE_INSECURE: 'true' });
  await eventually(async () => (await execute(process.execPath, check, { env })).code === 0, 'it is healthy');
});

test('systemd-analyze accepts the unit file', { skip: skipWithout('systemd-analyze') }, async () => {
  const { code, stderr } = await execute('systemd-analyze', ['verify', join(ROOT, 'deploy/coterie.service')]);
  assert.doesNotMatch(stderr, /coterie/);
  assert.equal(code, 0);
});

test('the systemd unit starts a member, whose config file also works for client commands', async (t) => {
  const [ports, config] = [await freePorts(1), join(directory, 'coterie.json')];
  writeFileSync(config, moved(read('deploy/coterie.json'), ports));
  await start(t, moved(lineOf('deploy/coterie.service', 'ExecStart=/usr/bin/env coterie '), ports).split(' '), {});
  assert.equal((await runRecorded(['put', 'a', 'b', '--config', config])).code, 0);
});

test('the systemd unit does not restart a drained member, which exits with 0 and is never ready', () => {
  assert(lineOf('deploy/coterie.service', 'RestartPreventExitStatus=').split(' ').includes('0'));
});
