/** Finds imports of names that do not exist. Tests have no type check, and a long test may not be loaded for days. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { dirname, resolve } from 'node:path';
import { parseSync, Visitor } from 'oxc-parser';
import { ROOT } from '../support/paths.ts';

/** A use of a module. `name` is null if only the module must exist. */
interface Use {
  readonly from: string;
  readonly name: string | null;
  readonly isType: boolean;
}

/** Maps each exported name to whether it is only a type. */
type Exports = ReadonlyMap<string, boolean>;

const { exports: ENTRY_POINTS } = JSON.parse(readFileSync(resolve(ROOT, 'package.json'), 'utf8'));
/** Programs that are copied before they run: their folder, a specifier's start, and where that leads in the checkout. */
const COPIED = [
  ['test/course/solutions', './coterie.ts', 'course/common/coterie.ts'],
  ['test/conformance/frameworks', '../examples/', 'examples/'],
  ['test/clients/simulated', './call-counter.js', 'test/simulation/programs/call-counter.js'],
];
const exportsByFile = new Map<string, Exports>();

/** Describes each name or module that `file` imports in vain. Other packages are not checked. */
export function missingImports(file: string): string[] {
  const problems = usesIn(file).flatMap(({ from, name, isType }) => {
    if (isBuiltin(from))
      return name === null || name === 'default' || isType || name in createRequire(file)(from)
        ? []
        : `'${from}' has no export "${name}"`;
    const target = fileOf(from, file);
    if (target === null) return [];
    if (!existsSync(target)) return `'${from}' does not exist`;
    if (name === null || !/\.m?[jt]s$/.test(target)) return [];
    const isOnlyType = exportsOf(target).get(name);
    if (isOnlyType === undefined) return `'${from}' has no export "${name}"`;
    return isOnlyType && !isType ? `'${from}' exports "${name}" only as a type` : [];
  });
  return [...new Set(problems)];
}

/** Returns null for another package. */
function fileOf(specifier: string, importer: string): string | null {
  for (const [folder, start, original] of COPIED) {
    if (importer.startsWith(resolve(ROOT, folder)) && specifier.startsWith(start))
      return resolve(ROOT, specifier.replace(start, original));
  }
  if (specifier.startsWith('.')) return resolve(dirname(importer), specifier.replace(/\?.*/, ''));
  if (!/^coterie(\/|$)/.test(specifier)) return null;
  const entry = ENTRY_POINTS[specifier.replace('coterie', '.')] ?? specifier;
  return resolve(ROOT, entry['coterie-source'] ?? entry);
}

function parse(file: string) {
  return parseSync(file, readFileSync(file, 'utf8'), { preserveParens: false });
}

function exportsOf(file: string): Exports {
  const known = exportsByFile.get(file);
  if (known !== undefined) return known;
  const names = new Map<string, boolean>();
  exportsByFile.set(file, names);
  // A type and a value may have the same name.
  const add = (name: string, isType: boolean) => names.set(name, isType && names.get(name) !== false);
  for (const entry of parse(file).module.staticExports.flatMap(({ entries }) => entries)) {
    const { exportName, moduleRequest, isType } = entry;
    if (exportName.kind !== 'None') {
      add(exportName.name ?? 'default', isType);
      continue;
    }
    const all = fileOf(moduleRequest.value, file);
    for (const [name, isOnlyType] of all === null ? [] : exportsOf(all)) {
      if (name !== 'default') add(name, isType || isOnlyType);
    }
  }
  return names;
}

/** Lists imports and re-exports, and the names that are read from a namespace or from an awaited `import()`. */
function usesIn(file: string): Use[] {
  const { program } = parse(file);
  const uses: Use[] = [];
  const use = (from: string | undefined, name: string | null, isType = false): void => {
    if (from !== undefined) uses.push({ from, name, isType });
  };
  /** Maps a variable to the module that it holds. */
  const namespaces = new Map<string, string>();
  const importedBy = (node): string | undefined =>
    node?.type === 'AwaitExpression' && node.argument.type === 'ImportExpression'
      ? node.argument.source.value
      : undefined;
  const moduleIn = (node) => (node?.type === 'Identifier' ? namespaces.get(node.name) : importedBy(node));

  new Visitor({
    ImportDeclaration({ source, specifiers, importKind }) {
      use(source.value, null);
      for (const each of specifiers) {
        if (each.type === 'ImportNamespaceSpecifier') namespaces.set(each.local.name, source.value);
        else use(source.value, nameOf(each.imported) ?? 'default', [importKind, each.importKind].includes('type'));
      }
    },
    ExportNamedDeclaration({ source, specifiers, exportKind }) {
      for (const each of specifiers)
        use(source?.value, nameOf(each.local), [exportKind, each.exportKind].includes('type'));
    },
    ExportAllDeclaration: ({ source }) => use(source.value, null),
    ImportExpression: ({ source }) => use(source.value, null),
    VariableDeclarator({ id, init }) {
      const imported = importedBy(init);
      if (id.type === 'Identifier' && imported !== undefined) namespaces.set(id.name, imported);
      for (const { key, computed } of id.properties ?? []) if (!computed) use(moduleIn(init), nameOf(key));
    },
    MemberExpression({ object, property, computed }) {
      // After `extends` or `implements`, the member may be a type.
      if (!computed || property.type === 'Literal') use(moduleIn(object), nameOf(property), true);
    },
  }).visit(program);
  return uses;
}

function nameOf(node): string | null {
  return node?.name ?? node?.value ?? null;
}
