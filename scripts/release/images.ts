/**
 * Assembles the OCI image and its etcd variant without a container engine. They share two layers: a minimal Debian from
 * mmdebstrap, and the program in /opt/coterie. Their settings are those of the Dockerfile, which a test checks.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { findTool } from '../../test/support/tools.ts';
import { ARCHITECTURE, install, link, linkTree, ROOT, run, tar, VERSION } from './shared.ts';

const DEBIAN_SUITE = 'bookworm';
const DEBIAN_ETCDCTL = '/usr/bin/etcdctl';
const USER_ID = 1000;
const VOLUME = '/var/lib/coterie';
const PATH = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const SECOND_NS = 1e9;

/** The OCI format has no health check, so umoci cannot set one. Docker reads this field all the same. */
const HEALTH_CHECK = {
  Test: [
    'CMD',
    'node',
    '-e',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the container evaluates it
    'fetch(`http://${process.env.COTERIE_METRICS}/readyz`).then(({ ok }) => process.exit(ok ? 0 : 1))',
  ],
  Interval: 10 * SECOND_NS,
  Timeout: 5 * SECOND_NS,
  StartPeriod: 60 * SECOND_NS,
};

/** Returns the path of the etcdctl to include. Throws if it is not a binary that runs on this machine. */
export function findEtcdctl(): string {
  const named = process.env['ETCDCTL'] || DEBIAN_ETCDCTL;
  const path = named.includes('/') ? resolve(process.env['INIT_CWD'] ?? '.', named) : findTool(named);
  if (path === null || !statSync(path, { throwIfNoEntry: false })?.isFile())
    throw new Error(`no etcdctl at "${named}": install Debian's etcd-client, or set ETCDCTL to the path of a binary`);
  // A wrapper script would run here, but not in the image.
  if (readFileSync(path).toString('latin1', 0, 4) !== '\x7fELF' || !isEtcdctl(path))
    throw new Error(`ETCDCTL must name an etcdctl binary for Linux on ${ARCHITECTURE} (got "${named}")`);
  return path;
}

function isEtcdctl(path: string): boolean {
  try {
    return run(path, ['version']).startsWith('etcdctl version');
  } catch {
    return false;
  }
}

/** Builds the etcd variant too, unless `etcdctl` is null. */
export function buildImages(tree: string, etcdctl: string | null, work: string, output: string): void {
  mkdirSync(work);
  const layout = join(work, 'coterie');
  run('umoci', ['init', '--layout', layout]);
  run('umoci', ['new', '--image', imageIn(layout)]);
  addLayer(layout, debianLayer(work));
  addLayer(layout, programLayer(tree, work));
  configure(layout, {
    env: [PATH],
    label: [`org.opencontainers.image.version=${VERSION}`, 'org.opencontainers.image.licenses=Apache-2.0'],
  });
  const etcdLayout = join(work, 'coterie-etcd');
  if (etcdctl !== null) run('cp', ['--archive', layout, etcdLayout]);

  addLayer(layout, volumeLayer(work));
  configure(layout, {
    // Numeric, so that Kubernetes can verify runAsNonRoot.
    user: [`${USER_ID}:${USER_ID}`],
    workingdir: [VOLUME],
    volume: [VOLUME],
    env: [`COTERIE_DATA=${VOLUME}/data`, 'COTERIE_CLIENT=0.0.0.0:2379', 'COTERIE_METRICS=0.0.0.0:2381'],
    exposedports: ['2379/tcp', '2380/tcp', '2381/tcp'],
    entrypoint: ['coterie'],
    cmd: ['serve'],
  });
  save(layout, 'coterie', { Healthcheck: HEALTH_CHECK }, output);
  if (etcdctl === null) return;

  // Like etcd's image it runs as root, because kubeadm lets only root read its keys and data directory.
  addLayer(etcdLayout, etcdLayer(etcdctl, work));
  configure(etcdLayout, { entrypoint: ['etcd'] });
  save(etcdLayout, 'coterie-etcd', {}, output);
}

/** Debian's essential packages and Node's libraries. It keeps dpkg's database, which vulnerability scanners read. */
function debianLayer(work: string): string {
  const layer = join(work, 'debian.tar');
  const hooks = [
    `chroot "$1" useradd --uid ${USER_ID} --user-group --no-create-home --home-dir ${VOLUME} nonroot`,
    'rm -rf "$1"/usr/share/man/* "$1"/usr/share/info/* "$1"/usr/share/locale/*',
    'find "$1/usr/share/doc" -type f ! -name copyright -delete',
    // mmdebstrap copies these from the machine that builds.
    'truncate --size 0 "$1/etc/hostname" "$1/etc/resolv.conf"',
  ].map((hook) => `--customize-hook=${hook}`);
  // The archive goes through stdout, because without root mmdebstrap runs as a user who cannot write to `work`.
  const args = ['--variant=essential', '--include=libatomic1,libstdc++6,passwd', ...hooks, DEBIAN_SUITE];
  run('sh', ['-c', 'mmdebstrap "$@" > "$0"', layer, ...args]);
  return layer;
}

function programLayer(tree: string, work: string): string {
  const root = join(work, 'program');
  linkTree(tree, join(root, 'opt/coterie'));
  link(join(root, 'usr/local/bin/coterie'), '/opt/coterie/bin/coterie');
  link(join(root, 'usr/local/bin/node'), '/opt/coterie/libexec/node');
  tar(`${root}.tar`, root, ['opt', 'usr']);
  return `${root}.tar`;
}

function volumeLayer(work: string): string {
  const root = join(work, 'volume');
  mkdirSync(join(root, VOLUME), { recursive: true });
  tar(`${root}.tar`, root, [VOLUME.slice(1)], USER_ID);
  return `${root}.tar`;
}

/** The layer has etcdctl's own license, but not those of its Go libraries. */
function etcdLayer(etcdctl: string, work: string): string {
  const root = join(work, 'etcd');
  install(join(root, 'usr/local/bin/etcd'), readFileSync(join(ROOT, 'deploy/etcd')), 0o755);
  install(join(root, 'usr/local/bin/etcdctl'), readFileSync(etcdctl), 0o755);
  const debianCopyright = '/usr/share/doc/etcd-client/copyright';
  const copyright =
    etcdctl === DEBIAN_ETCDCTL && existsSync(debianCopyright)
      ? readFileSync(debianCopyright)
      : 'Copyright The etcd Authors. Licensed under /usr/share/common-licenses/Apache-2.0.\n';
  install(join(root, 'usr/share/doc/etcdctl/copyright'), copyright);
  tar(`${root}.tar`, root, ['usr']);
  return `${root}.tar`;
}

function imageIn(layout: string): string {
  return `${layout}:${VERSION}`;
}

function addLayer(layout: string, layer: string): void {
  run('umoci', ['raw', 'add-layer', '--image', imageIn(layout), layer]);
}

function configure(layout: string, settings: Readonly<Record<string, readonly string[]>>): void {
  const flags = Object.entries(settings).flatMap(([name, values]) => values.map((each) => `--config.${name}=${each}`));
  run('umoci', ['config', '--image', imageIn(layout), ...flags]);
}

interface Descriptor {
  readonly digest: string;
  readonly size: number;
}

/**
 * Adds Docker's own settings to the image, and archives it as `docker save` does: an OCI layout with the image's name
 * for containerd and Podman, and a manifest.json for Docker's classic image store.
 */
function save(layout: string, name: string, dockerSettings: object, output: string): void {
  const pathOf = ({ digest }: Descriptor): string => `blobs/${digest.replace(':', '/')}`;
  const read = (path: string): string => readFileSync(join(layout, path), 'utf8');
  const store = (value: object): Descriptor => {
    const bytes = Buffer.from(JSON.stringify(value));
    const descriptor = { digest: `sha256:${createHash('sha256').update(bytes).digest('hex')}`, size: bytes.length };
    writeFileSync(join(layout, pathOf(descriptor)), bytes);
    return descriptor;
  };
  const index = JSON.parse(read('index.json'));
  const [entry] = index.manifests;
  const manifest = JSON.parse(read(pathOf(entry)));
  const image = JSON.parse(read(pathOf(manifest.config)));
  Object.assign(image.config, dockerSettings);
  Object.assign(manifest.config, store(image));
  Object.assign(entry, store({ ...manifest, mediaType: entry.mediaType }));
  entry.annotations['io.containerd.image.name'] = `docker.io/library/${name}:${VERSION}`;
  writeFileSync(join(layout, 'index.json'), JSON.stringify(index));
  run('umoci', ['gc', '--layout', layout]);

  const docker = {
    Config: pathOf(manifest.config),
    RepoTags: [`${name}:${VERSION}`],
    Layers: manifest.layers.map(pathOf),
  };
  writeFileSync(join(layout, 'manifest.json'), JSON.stringify([docker]));
  const file = join(output, `${name}-${VERSION}-linux-${ARCHITECTURE}.oci.tar`);
  tar(file, layout, ['oci-layout', 'index.json', 'manifest.json', 'blobs']);
}
