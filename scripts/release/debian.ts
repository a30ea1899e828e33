/** Builds the Debian package. It owns no path under /var/lib, so dpkg never removes data. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ARCHITECTURE, install, link, linkTree, ROOT, run, VERSION } from './shared.ts';

const CONFIG = '/etc/coterie/coterie.json';

export function buildDebianPackage(tree: string, work: string, output: string): void {
  const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
  linkTree(tree, join(work, 'usr/lib/coterie'));
  link(join(work, 'usr/bin/coterie'), '../lib/coterie/bin/coterie');
  install(join(work, CONFIG), read('deploy/coterie.json'));
  // A search of the PATH would prefer a copy that npm has installed in /usr/local.
  const unit = read('deploy/coterie.service').replace('/usr/bin/env coterie', '/usr/bin/coterie');
  install(join(work, 'usr/lib/systemd/system/coterie.service'), unit);
  const licenses = ['LICENSE', 'THIRD-PARTY-LICENSES'].map((file) => readFileSync(join(tree, file), 'utf8'));
  install(join(work, 'usr/share/doc/coterie/copyright'), licenses.join('\n'));

  const sizeKiB = Number.parseInt(run('du', ['--summarize', '--apparent-size', '-k', work]), 10);
  install(join(work, 'DEBIAN/control'), control(sizeKiB));
  install(join(work, 'DEBIAN/conffiles'), `${CONFIG}\n`);
  for (const script of ['postinst', 'prerm', 'postrm'])
    install(join(work, 'DEBIAN', script), read(`scripts/release/debian/${script}`), 0o755);
  run('dpkg-deb', ['--build', '--root-owner-group', '-Zzstd', work, output]);
}

/** LMDB's prebuilt module needs the newest libraries. A tilde sorts a prerelease before its release. */
function control(sizeKiB: number): string {
  return `Package: coterie
Version: ${VERSION.replace('-', '~')}
Architecture: ${ARCHITECTURE}
Maintainer: The Coterie authors
Installed-Size: ${sizeKiB}
Depends: libatomic1, libc6 (>= 2.34), libgcc-s1, libstdc++6 (>= 11), libsystemd0, passwd
Section: database
Priority: optional
Description: fault-tolerant, strongly consistent, sharded key-value store
 Coterie serves the etcd v3 API. This package includes its own Node.js.
 The manual is in /usr/lib/coterie/docs.
`;
}
