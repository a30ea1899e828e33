/**
 * Loads a program from its entry file, with fresh state in all of its modules.
 *
 * Node never unloads an ES module, so its loader cannot do that in bounded memory. Each program has a `Registry` instead,
 * which instantiates functions that are compiled once per process. Built-in modules and Coterie's own are shared.
 */
import Module from 'node:module';
import { sep } from 'node:path';
import type { EventLoop } from '../event-loop.ts';
import type { Program, ProgramFile } from '../program.ts';
import type { Replacements } from '../replacements.ts';
import { hasCode, loadAdvice } from './errors.ts';
import { ModuleFiles } from './files.ts';
import { preloadsIn } from './node-options.ts';
import { restoreSettingsLater, undoLatePatches } from './patches.ts';
import { Registry } from './registry.ts';

const filesBySimulation = new WeakMap<EventLoop, ModuleFiles>();
const registries = new WeakMap<Program, Registry>();

/** Evaluates an entry file with fresh module state. Call it as the program. Resolves after any top-level `await`. */
export async function loadEntry(program: Program, { path, cwd, env, preload }: ProgramFile): Promise<void> {
  const files = filesBySimulation.get(program.loop) ?? new ModuleFiles();
  filesBySimulation.set(program.loop, files);
  const registry = new Registry(program, files);
  registries.set(program, registry);
  program.onEnd(() => undoLatePatches(program, (value) => files.defines(value)));
  try {
    const flags = preloadsIn(env['NODE_OPTIONS']);
    for (const request of flags.require) registry.commonJs.createRequire(cwd + sep)(request);
    for (const specifier of [...flags.import, ...preload]) await registry.dynamicImport(cwd + sep)(specifier);
    await registry.runMain(path);
  } catch (error) {
    const advice = loadAdvice(error);
    if (advice !== null) program.loop.advice.add(advice);
    if (!hasCode(error, 'ERR_DLOPEN_DISABLED')) throw error;
    program.refuse(`the native addon ${Reflect.get(error, 'path')}`, 'use a package that is written in JavaScript');
  }
}

/** Routes `process.getBuiltinModule` through the program's module registry, like `require` and `import`. */
export function replaceModules(replacements: Replacements): void {
  restoreSettingsLater(replacements);
  replacements.method(process, 'getBuiltinModule', ({ program, args: [id], real }) => {
    const registry = registries.get(program);
    return registry !== undefined && typeof id === 'string' && Module.isBuiltin(id) ? registry.builtIn(id) : real();
  });
}
