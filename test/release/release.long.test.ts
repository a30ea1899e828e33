/**
 * Builds a release, and runs the files that it ships in a Debian root without Node. No container engine, kubelet or
 * systemd is involved. With RELEASE_DIRECTORY set, it tests the files there instead of building them.
 */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { after, afterEach, before, describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { ARCHITECTURE, install, VERSION } from '../../scripts/release/shared.ts';
import { REUSE_BUILD } from '../support/built.ts';
import { execute } from '../support/command.ts';
import { ROOT } from '../support/paths.ts';
import { Program } from '../support/program.ts';
import { skipUnless, skipWithout, tool } from '../support/tools.ts';
import { until } from '../support/until.ts';
import { inSandbox, privateNetwork, type Sandbox, signalSandbox, succeed, unpackImage } from './sandbox.ts';

const NAME = `coterie-${VERSION}-linux-${ARCHITECTURE}`;
const FILES = {
  archive: `${NAME}.tar.gz`,
  deb: `coterie_${VERSION.replace('-', '~')}_${ARCHITECTURE}.deb`,
  image: `${NAME}.oci.tar`,
  etcdImage: `coterie-etcd-${VERSION}-linux-${ARCHITECTURE}.oci.tar`,
  chart: `coterie-chart-${VERSION}.tgz`,
};
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const WRONG_NODE = '#!/bin/sh\necho "the wrong Node ran" >&2\nexit 1\n';

const GIVEN = process.env['RELEASE_DIRECTORY'];

const skip =
  skipWithout('mmdebstrap', 'umoci', 'skopeo', 'bwrap', 'dpkg-deb', 'ip', 'etcd', 'etcdctl') ||
  skipWithout('helm', 'kubectl', 'kube-apiserver', 'kube-controller-manager') ||
  skipUnless(process.getuid?.() === 0, 'needs root');
/** For the build and all tests together, on a busy machine. */
const TIMEOUT_MS = 1_800_000;

const shell = (sandbox: Sandbox, script: string): Promise<string> =>
  succeed(...inSandbox(sandbox, ['sh', '-ec', script]));

/** Starts a member, and waits until `probe` succeeds beside it. Returns a function that signals its process 1. */
async function start(sandbox: Sandbox, command: readonly string[], probe: readonly string[]) {
  const member = new Program(...inSandbox(sandbox, command));
  const isReady = async () => (await member.during(execute(...inSandbox(sandbox, probe)))).code === 0 || undefined;
  await until(isReady, () => `${probe.join(' ')} never succeeded:\n${member.complaints}`);
  return async (signal: NodeJS.Signals): Promise<number | null> => {
    assert.ok(await signalSandbox(sandbox.network, signal));
    return member.ended;
  };
}

describe('a release', { skip, timeout: TIMEOUT_MS }, () => {
  let work = '';
  let release = '';
  const newDirectory = (): string => mkdtempSync(join(work, 'test-'));

  before(async () => {
    work = mkdtempSync(join(tmpdir(), 'coterie-shipped-'));
    release = GIVEN ? resolve(GIVEN) : join(work, 'release');
    // The fastest compression saves CPU time, and changes nothing that is tested.
    const env = { ...process.env, ...REUSE_BUILD, NODE_OPTIONS: undefined, GZIP: '--fast' };
    if (!GIVEN) await promisify(execFile)('npm', ['run', 'release', '--', '--out', release], { cwd: ROOT, env });
  });
  afterEach(() => Program.killAll());
  after(() => rmSync(work, { recursive: true }));

  /** Unpacks the image's first layer, which is Debian without Node or Coterie, and mounts the release at /mnt. */
  async function cleanDebian(t: TestContext): Promise<Sandbox> {
    const [root, image] = [newDirectory(), join(release, FILES.image)];
    const [{ Layers }] = JSON.parse(await succeed('tar', ['-xOf', image, 'manifest.json']));
    await succeed('sh', ['-c', 'tar -xOf "$0" "$1" | tar -xz --numeric-owner', image, Layers[0]], { cwd: root });
    const network = await privateNetwork(t);
    const debian = { root, network, env: { PATH }, isWritable: true, volumes: { '/mnt': release } };
    assert.equal(await shell(debian, 'command -v node nodejs npm coterie || true'), '');
    return debian;
  }

  test('has a checksum for each of its files', async () => {
    const checked = await succeed('sha256sum', ['--check', '--strict', 'SHA256SUMS'], { cwd: release });
    assert.deepEqual(new Set(checked.split('\n')), new Set(Object.values(FILES).map((file) => `${file}: OK`)));
  });

  test('has an archive that runs without Node, and ignores another Node', async (t) => {
    const debian = await cleanDebian(t);
    const home = `/opt/with space/${NAME}`;
    await shell(debian, `mkdir '/opt/with space'; tar -xzf /mnt/${FILES.archive} -C '/opt/with space'`);
    const user = { ...debian, user: '65534:65534', directory: '/tmp' };
    assert.match(await shell(user, `'${home}/bin/coterie' --version`), new RegExp(VERSION));
    // The examples in the help must work as printed.
    await shell(debian, `ln -s '${home}/bin/coterie' /usr/local/bin/`);
    assert.match(await shell(user, 'coterie put --help'), /^ {2}coterie put /m);

    const licenses = readFileSync(join(debian.root, home, 'THIRD-PARTY-LICENSES'), 'utf8');
    const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    for (const name of ['Node.js', 'koffi', ...Object.keys(dependencies)]) assert.ok(licenses.includes(`\n${name} `));
    assert.match(licenses, /The OpenLDAP Public License/);
    assert.ok(!existsSync(join(debian.root, home, 'node_modules/typescript')));

    install(join(debian.root, 'usr/local/bin/node'), WRONG_NODE, 0o755);
    const other = { ...user, env: { PATH, NODE_OPTIONS: '--require /missing.js', NODE_PATH: '/missing' } };
    await shell(other, 'coterie certs a --out certs');
    // `up` starts its members as child processes.
    const stop = await start(other, ['coterie', 'up'], ['coterie', 'status']);
    const inherited = await shell(other, 'coterie lock name -- printenv NODE_OPTIONS NODE_PATH');
    assert.match(inherited, /^--require \/missing.js\n\/missing$/m);
    assert.equal(await stop('SIGTERM'), 0);
  });

  test('has a Debian package whose upgrade, removal and purge keep the data', async (t) => {
    const debian = await cleanDebian(t);
    const file = (path: string): string => join(debian.root, path);
    // The maintainer scripts see a running systemd, which only records what it is told to change.
    mkdirSync(file('run/systemd/system'), { recursive: true });
    const systemctl = '#!/bin/sh\ncase "$*" in *start*|*stop*|*enable\\ *) echo "$*" >> /systemctl.log ;; esac\n';
    install(file('usr/bin/systemctl'), systemctl, 0o755);
    const dpkg = (args: string) => shell(debian, `: > /systemctl.log; dpkg ${args} >&2; cat /systemctl.log`);

    assert.equal(await dpkg(`--install /mnt/${FILES.deb}`), '');
    assert.equal(
      await shell(debian, 'stat -c "%U:%G %a" /etc/coterie/coterie.json /var/lib/coterie /usr/lib/coterie'),
      'root:coterie 640\ncoterie:coterie 700\nroot:root 755',
    );
    const unit = readFileSync(file('usr/lib/systemd/system/coterie.service'), 'utf8');
    const setting = (name: string): string => new RegExp(`^${name}=(.*)`, 'm').exec(unit)?.[1] ?? assert.fail(name);
    // As under ProtectSystem=strict, only the state directory is writable.
    const state = `/var/lib/${setting('StateDirectory')}`;
    const service = {
      ...debian,
      user: await shell(debian, `getent passwd ${setting('User')} | cut -d: -f3,4`),
      directory: setting('WorkingDirectory'),
      isWritable: false,
      volumes: { [state]: file(state) },
    };
    const command = setting('ExecStart').split(' ');
    let stop = await start(service, command, ['coterie', 'put', 'greeting', 'hello']);
    assert.equal(await stop('SIGTERM'), 0);

    const list = `cd ${state}; find . -printf '%p %u %g %m %T@\\n' | sort; find . -type f | sort | xargs sha256sum`;
    const data = await shell(debian, list);
    const config = `// edited\n${readFileSync(file('etc/coterie/coterie.json'), 'utf8')}`;
    writeFileSync(file('etc/coterie/coterie.json'), config);
    writeFileSync(file('etc/coterie/a.key'), 'a key');
    const enabled = '/etc/systemd/system/multi-user.target.wants';
    await shell(debian, `mkdir -p ${enabled}; ln -s /usr/lib/systemd/system/coterie.service ${enabled}`);

    // dpkg upgrades to the same version in the same steps as to a later one.
    assert.match(await dpkg(`--install /mnt/${FILES.deb}`), /^.*try-restart coterie.service$/);
    assert.match(await dpkg('--remove coterie'), /^.*stop coterie.service$/);
    assert.ok(!existsSync(file('usr/lib/coterie')));
    assert.equal(readFileSync(file('etc/coterie/coterie.json'), 'utf8'), config);
    await dpkg('--purge coterie');
    assert.deepEqual(readdirSync(file('etc/coterie')), ['a.key']);
    assert.equal(await shell(debian, 'find /etc/systemd -name coterie.service'), '');

    install(file('usr/local/bin/node'), WRONG_NODE, 0o755);
    await dpkg(`--install /mnt/${FILES.deb}`);
    assert.equal(await shell(debian, list), data);
    const other = { ...service, env: { PATH, NODE_OPTIONS: '--require /missing.js' } };
    stop = await start(other, command, ['coterie', 'get', 'greeting']);
    assert.match(await shell(other, 'coterie get greeting'), /hello/);
    assert.equal(await stop('SIGTERM'), 0);
  });

  async function settingsOf(image: string) {
    const source = `docker-archive:${join(release, image)}`;
    return JSON.parse(await succeed(tool('skopeo'), ['inspect', '--config', '--raw', source])).config;
  }

  test('has an image with the settings of the Dockerfile', async () => {
    const dockerfile =
      readFileSync(join(ROOT, 'Dockerfile'), 'utf8')
        .split(/^FROM .*/m)
        .at(-1) ?? '';
    const line = (start: string): string => new RegExp(`^${start} (.*)`, 'm').exec(dockerfile)?.[1] ?? '';
    const { Labels: _, Healthcheck, ...settings } = await settingsOf(FILES.image);
    assert.deepEqual(settings, {
      User: line('USER'),
      WorkingDir: line('WORKDIR'),
      Volumes: { [line('VOLUME')]: {} },
      Env: [`PATH=${PATH}`, ...line('ENV').split(' ')],
      ExposedPorts: Object.fromEntries(
        line('EXPOSE')
          .split(' ')
          .map((port) => [`${port}/tcp`, {}]),
      ),
      Entrypoint: JSON.parse(line('ENTRYPOINT')),
      Cmd: JSON.parse(line('CMD')),
    });
    assert.deepEqual(Healthcheck.Test, ['CMD', ...JSON.parse(line('HEALTHCHECK .* CMD'))]);
  });

  test('has an image that serves as its own user with a read-only root, and keeps its data in the volume', async (t) => {
    const image = await unpackImage(join(release, FILES.image), newDirectory());
    // As in Docker, a new volume is a copy of the image's directory.
    const volume = join(newDirectory(), 'volume');
    await succeed('cp', ['--archive', join(image.root, 'var/lib/coterie'), volume]);
    const unsecured = { ...image, network: await privateNetwork(t), volumes: { '/var/lib/coterie': volume } };
    const command = [...image.entrypoint, ...image.cmd];
    assert.match((await execute(...inSandbox(unsecured, command))).stderr, /--insecure/);
    assert.match(await shell(unsecured, 'id -u; touch /tmp/file 2>&1 || true'), /^1000\n.*Read-only file system/);

    const container = { ...unsecured, env: { ...image.env, COTERIE_INSECURE: 'true' } };
    const [, ...healthCheck] = (await settingsOf(FILES.image)).Healthcheck.Test;
    let stop = await start(container, command, healthCheck);
    await shell(container, 'coterie put greeting hello');
    await stop('SIGKILL');
    stop = await start(container, command, healthCheck);
    assert.match(await shell(container, 'coterie get greeting'), /hello/);
    assert.equal(await stop('SIGTERM'), 0);
  });

  test("has an etcd image that takes etcd's flags, and includes etcdctl", async (t) => {
    const image = await unpackImage(join(release, FILES.etcdImage), newDirectory());
    assert.deepEqual([image.user, image.env], [undefined, { PATH }]);
    // A container engine creates the mount point.
    mkdirSync(join(image.root, 'var/lib/etcd'));
    const container = { ...image, network: await privateNetwork(t), volumes: { '/var/lib/etcd': newDirectory() } };
    const urls = ['listen', 'advertise'].map((flag) => `--${flag}-client-urls=http://127.0.0.1:2379`);
    const command = [...image.entrypoint, '--data-dir=/var/lib/etcd', ...urls];
    const stop = await start(container, command, ['etcdctl', 'endpoint', 'health']);
    const patient = { ...container, env: { PATH, ETCDCTL_DIAL_TIMEOUT: '4m', ETCDCTL_COMMAND_TIMEOUT: '4m' } };
    assert.equal(await shell(patient, 'etcdctl put greeting hello; etcdctl get greeting'), 'OK\ngreeting\nhello');
    assert.equal(await stop('SIGTERM'), 0);
  });

  test('has a chart that installs the image, replaces a member, scales, upgrades, backs up and restores as documented', async () => {
    const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
    const script = [process.execPath, join(ROOT, 'test/helm/operations.ts'), newDirectory()];
    const files = [join(release, FILES.chart), join(release, FILES.image)];
    const operations = new Program('unshare', [...namespaces, ...script, ...files]);
    assert.equal(await operations.ended, 0, operations.complaints);
  });
});

describe('npm run release refuses at once', () => {
  const refusal = async (args: readonly string[], env = {}): Promise<string> => {
    const { code, stderr } = await execute(process.execPath, [join(ROOT, 'scripts/release.ts'), ...args], { env });
    assert.equal(code, 2, stderr);
    return stderr;
  };

  test('an unknown target', async () => {
    assert.match(await refusal(['rpm']), /must be one of archive, deb, image, images, chart \(got "rpm"\)/);
  });

  test('an ETCDCTL that is missing, or is another program', { skip: skipWithout('mmdebstrap', 'umoci') }, async () => {
    assert.match(await refusal(['images'], { ETCDCTL: '/missing/etcdctl' }), /no etcdctl at "\/missing\/etcdctl"/);
    for (const ETCDCTL of ['true', join(ROOT, 'deploy/etcd')])
      assert.match(await refusal(['images'], { ETCDCTL }), /must name an etcdctl binary/);
  });
});
