/**
 * Merges the compiled modules that load together into a few bundles, because Node spends more time resolving, reading
 * and linking a small module than compiling it.
 *
 * The code is moved, not copied: a merged module's file stays, and re-exports from its bundle. So every class exists
 * once, whether it is reached through an entry point, a thread, the CLI or the studio's page. Rollup does the merging
 * because it keeps the code as it is, including the class names that recordings store.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, resolve, sep } from 'node:path';
import { rollup } from 'rollup';

/** A module belongs to the first stage whose roots import it statically. So no stage loads a later one. */
const STAGES = {
  client: ['exports/coterie.js'],
  member: ['store/client/backends/embedded.js', 'store/client/embedded/development-tools.js', 'store/server/index.js'],
};

/** These threads need only a few small modules. They are not merged, so that the threads load no bundle. */
const SMALL_THREADS = [
  'runtimes/host/lmdb/writer.thread.js',
  'runtimes/host/lmdb/check.thread.js',
  'runtimes/host/disk-thread/disk.thread.js',
];

/** The modules of the store that the studio's page may import. Their bundles must not import Node's modules. */
const PURE_STORE = /^store\/(?:machine\/|sharding\/|api\/[^/]*$)/;

/** A static import or re-export of one of our modules, as the compiler prints it. */
const STATIC_IMPORT = /^(?:import|export)(?: .* from)? ['"](\.\.?\/[^'"]*\.js)['"];/gm;

/** An import of a built-in module that has getters which load further modules, such as `fs.promises`. */
const BUILT_IN_IMPORT = /^import (\{.*\}) from ('node:(?:buffer|crypto|fs|net|util)');/gm;

/** The suffix of the id of a generated module that re-exports a merged one. */
const FACADE = '?facade';

/** Rewrites the modules in `output`, which must be a real path. */
export async function mergeModules(output) {
  const { bundles, unmerged } = assignBundles(output);
  const pathOf = (file) => relative(output, file).replaceAll(sep, '/');
  const build = await rollup({
    input: Object.fromEntries([...bundles.keys()].map((path) => [path, join(output, path) + FACADE])),
    external: (name, importer) => importer !== undefined && !bundles.has(pathOf(resolve(dirname(importer), name))),
    preserveEntrySignatures: 'strict',
    treeshake: false,
    onwarn({ code, message }) {
      // The compiler's helpers for `using` read `this`, and a module of types is empty.
      if (code !== 'THIS_IS_UNDEFINED' && code !== 'EMPTY_BUNDLE') throw new Error(`cannot merge modules: ${message}`);
    },
    plugins: [facades(), refuseImportMeta(), { name: 'get-built-ins', renderChunk: getBuiltIns }],
  });
  await build.write({
    dir: output,
    entryFileNames: '[name]',
    chunkFileNames: '[name].bundle.js',
    manualChunks: (id) => (id.endsWith(FACADE) ? null : bundles.get(pathOf(id))),
    hoistTransitiveImports: false,
    minifyInternalExports: false,
    generatedCode: { preset: 'es2015', symbols: false },
  });
  for (const file of unmerged.map((path) => join(output, path)))
    writeFileSync(file, getBuiltIns(readFileSync(file, 'utf8')));
}

/** Returns the name of each merged module's bundle by the module's path, and the modules of the small threads. */
function assignBundles(output) {
  const seen = new Set();
  /** Returns the modules that `path` loads, and that no earlier call has returned. */
  const newModules = (path) => {
    if (seen.has(path) || path.startsWith('..')) return [];
    seen.add(path);
    const imports = [...readFileSync(join(output, path), 'utf8').matchAll(STATIC_IMPORT)];
    return [path, ...imports.flatMap(([, name]) => newModules(posix.join(posix.dirname(path), name)))];
  };
  const unmerged = SMALL_THREADS.flatMap(newModules);
  const merged = Object.entries(STAGES).flatMap(([stage, roots]) =>
    roots.flatMap(newModules).map((path) => [path, `${folderOf(path)}/${stage}`]),
  );
  return { bundles: new Map(merged), unmerged };
}

/** Code stays in its top folder, by which `framesOf` tells the frames of a runtime from those of a protocol. */
function folderOf(path) {
  if (path.startsWith('exports/')) return 'store'; // it has no code, so a bundle of its own would only slow the start
  if (path.startsWith('compat/')) return path.split('/', 2).join('/'); // only some of its folders run in a browser
  return PURE_STORE.test(path) ? 'store/machine' : path.slice(0, path.indexOf('/'));
}

/** If the modules themselves were the entries, Rollup could turn one of them into the bundle, with all its exports. */
function facades() {
  return {
    name: 'facades',
    resolveId: (id) => (id.endsWith(FACADE) ? id : null),
    load: (id) => (id.endsWith(FACADE) ? `export * from ${JSON.stringify(id.slice(0, -FACADE.length))};` : null),
  };
}

/** In a bundle `import.meta.url` would name the wrong file, and users' bundlers would misread any correction. */
function refuseImportMeta() {
  return {
    name: 'refuse-import-meta',
    resolveImportMeta(_, { moduleId }) {
      this.error(`${moduleId} uses import.meta, so it cannot be merged: move that code to installation.ts`);
    },
  };
}

/** Importing a built-in module reads all its exports. `getBuiltinModule` reads only those that are used. */
function getBuiltIns(code) {
  return code.replace(
    BUILT_IN_IMPORT,
    (_, names, module) => `const ${names.replaceAll(' as ', ': ')} = process.getBuiltinModule(${module});`,
  );
}
