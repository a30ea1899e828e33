import { execSync } from 'node:child_process';
import { join } from 'node:path';

interface Tarball {
  readonly files: readonly { readonly path: string }[];
}

/** Lists the files of the npm package, but for `dist`, which the build adds. */
export function packedFiles(): string[] {
  const options = { cwd: join(import.meta.dirname, '../..'), stdio: 'pipe', maxBuffer: 1e7 } as const;
  const output = execSync('npm pack --dry-run --ignore-scripts --json', options).toString();
  // npm 12 prints an object with the package's name as its key, and earlier versions print an array.
  const paths = Object.values<Tarball>(JSON.parse(output)).flatMap(({ files }) => files.map(({ path }) => path));
  return paths.filter((path) => !path.startsWith('dist/'));
}
