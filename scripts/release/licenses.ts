/** Collects the licenses of Node and of every npm package in a release. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly author?: string | { readonly name: string };
}

const LICENSE_FILE = /^(?:licen[cs]e|copying|copyright|notice)(?!.*\.(?:[cm]?[jt]s|json)$)/i;

const MIT = `Permission is hereby granted, free of charge, to any person obtaining a copy of this software and associated
documentation files (the "Software"), to deal in the Software without restriction, including without limitation the
rights to use, copy, modify, merge, publish, distribute, sublicense, and/or sell copies of the Software, and to permit
persons to whom the Software is furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial portions of the
Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT LIMITED TO THE
WARRANTIES OF MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE AUTHORS OR
COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR
OTHERWISE, ARISING FROM, OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE SOFTWARE.`;
const APACHE = 'Licensed under the Apache License, Version 2.0, whose text is in the file LICENSE.';

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const section = (title: string, text: string): string => `${'='.repeat(80)}\n${title}\n\n${text.trim()}\n`;

/** Returns the text of THIRD-PARTY-LICENSES. Throws if it finds no license text for a package. */
export function thirdPartyLicenses(tree: string, nodeDirectory: string): string {
  const node: Manifest = JSON.parse(read(nodeDirectory, 'package.json'));
  const installed = Object.keys(JSON.parse(read(tree, 'node_modules/.package-lock.json')).packages);
  return [
    'Coterie includes the software below. The licenses of the libraries in the studio are in dist/studio/licenses.txt.\n',
    section(`Node.js ${node.version}`, read(nodeDirectory, 'LICENSE')),
    ...installed.map((path) => packageSection(join(tree, path))),
  ].join('\n');
}

function packageSection(directory: string): string {
  const manifest: Manifest = JSON.parse(read(directory, 'package.json'));
  // Subdirectories hold the licenses of vendored code, such as LMDB and LZ4.
  const texts = globSync('**/*', { cwd: directory, exclude: ['node_modules'], withFileTypes: true })
    .filter((entry) => entry.isFile() && LICENSE_FILE.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort()
    .map((file) => read(file));
  const text = texts.length > 0 ? [...new Set(texts)].join('\n\n') : declaredLicense(manifest, directory);
  return section(`${manifest.name} ${manifest.version}: ${manifest.license}`, text);
}

/** Returns the text for a package that names its license but has no file for it. */
function declaredLicense({ name, license, author }: Manifest, directory: string): string {
  const holder = typeof author === 'object' ? author.name : (author ?? `the authors of ${name}`);
  if (license === 'MIT') return `Copyright (c) ${holder}\n\n${MIT}`;
  if (license === 'Apache-2.0') return `Copyright (c) ${holder}\n\n${APACHE}`;
  if (name === '@bufbuild/protobuf') {
    // Its BSD license covers one file, and is that file's opening comment.
    const [comment] = /^(?:\/\/.*\n)+/.exec(read(directory, 'dist/esm/wire/varint.js')) ?? [];
    if (comment !== undefined) return `${APACHE}\n\n${comment.replaceAll(/^\/\/ ?/gm, '')}`;
  }
  throw new Error(`${name} has no license file: add the text of "${license}" to scripts/release/licenses.ts`);
}
