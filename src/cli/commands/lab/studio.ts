import { existsSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { basename, extname, resolve } from 'node:path';
import type { Trace } from '../../../kernel/traces/trace.ts';
import { isOfOtherVersion } from '../../../lab/scenarios/other-version.ts';
import { nodesInTrace } from '../../../lab/scenarios/protocol.ts';
import type { ProcessModelOptions } from '../../../runtimes/check/process/options.ts';
import { ListenError } from '../../../runtimes/host/net/listen-error.ts';
import { ALL_FAULT_KINDS } from '../../../runtimes/sim/swarm.ts';
import { type HostCheck, hostCheck } from '../../../store/api/security/host-check.ts';
import { recordingAt } from '../../../store/verification/recordings/directory.ts';
import { STORE } from '../../../store/verification/scenarios/system.ts';
import { tracedSeed } from '../../../studio/analysis/simulate.ts';
import { TOKEN_PARAMETER } from '../../../studio/lab/solution.ts';
import { editedRun, MISSING_MODULE } from '../../../studio/open.ts';
import { formatLink, NO_LINK, parseEdits, type RunLink } from '../../../studio/run-link.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, settings, UsageError } from '../../command.ts';
import { ALLOWED_HOSTS_FLAG, parseAllowedHosts } from '../../flags/allowed-hosts.ts';
import { EXEC_FLAGS } from '../../flags/exec.ts';
import { loadRecording } from '../../input/recording.ts';
import { readTrace } from '../../input/trace-file.ts';
import { CATALOGUE_FLAGS, entryFile, subjectOf } from '../../modules/catalogue.ts';
import { blamingModule, loadCheckable } from '../../modules/checkable.ts';
import { type ExternalNodes, withExternalNodes } from '../../modules/external-nodes.ts';
import { locate } from '../../modules/import-module.ts';
import { isMissingModule, MODULE_FLAG, refuseModuleFlag } from '../../modules/project.ts';
import { isModule } from '../../modules/protocol-named.ts';
import { isBuiltInScenario, loadTrial, tracedSubject } from '../../modules/trials.ts';
import { refuseScenarioFile, requireProtocol, requireProtocolOrScenario } from '../../modules/unknown-subject.ts';
import { printResult } from '../../output/json.ts';
import { ProgressTicker } from '../../output/progress.ts';
import { requirePagePackages, studioBundle } from '../../studio/bundle.ts';
import { namesSolution, openSolution, SOLUTION_FLAGS } from '../../studio/open-solution.ts';
import { writeSite } from '../../studio/site.ts';
import { SolutionRoute } from '../../studio/solution-route.ts';
import { type StudioFiles, studioServer } from '../../studio/studio-server.ts';
import { UserModules } from '../../studio/user-modules.ts';
import type { Terminal } from '../../terminal.ts';

const ALLOWED_HOSTS_SETTING = '--allowed-hosts NAME (COTERIE_ALLOWED_HOSTS, or "allowed-hosts" in the config file)';

export const studio: Command = {
  name: 'studio',
  summary: 'Explore a protocol or a trace interactively in the browser',
  arguments: [],
  optional: 'WHAT',
  flags: {
    seed: { value: 'N', help: "Show the run that 'sim' generates from this seed" },
    without: {
      value: 'KIND,…',
      help: `With --seed, fault kinds to disable: ${ALL_FAULT_KINDS.join(', ')}`,
      requires: 'seed',
    },
    'as-is': { help: 'With --seed, show a failing run without shrinking it', requires: 'seed' },
    edits: { value: 'CHOICES', help: "Choices that lead to a counterexample, as printed by 'check'", mayBeEmpty: true },
    step: {
      value: 'N',
      help: "Open the run at step N, as 'check', 'sim' and 'replay' number it (default: the violation, or else the first fault)",
    },
    at: { value: 'N', help: 'Open the run after N lines of its trace; prefer --step' },
    port: { value: 'PORT', help: 'Port to listen on, on loopback only (default: any free port)' },
    out: {
      value: 'DIR',
      help: 'Write the studio as a static site to DIR instead of serving it',
      excludes: ['port', 'allowed-hosts'],
    },
    ...CATALOGUE_FLAGS,
    ...MODULE_FLAG,
    ...SOLUTION_FLAGS,
    ...EXEC_FLAGS,
    ...settings(ALLOWED_HOSTS_FLAG),
  },
  output: 'stream',
  notes: `
WHAT is a protocol from the catalogue (see '$0 protocols'), a module (.ts, .js) as for 'check', a trace saved
by 'check' or 'sim', or a directory written by 'serve --record'. With --seed, it is anything that 'sim'
accepts. Without WHAT, it opens the home page, with the lessons and the labs.

Every possible next step is a button: deliver or drop a message, fire a timer, or crash a node. You can go
back to any earlier step, and the page's URL reproduces the run. With --exec, one run of the module is recorded
(seed 1, --seed or --edits) and can only be viewed.

--solution opens a lab's solution at its initial state, or continues a trace from 'lab test'. --exec then
names the solution's command, as it does for 'lab test'.

Examples:

  $0 studio transport --mistake
  $0 studio leader-crash --seed 7
  $0 studio --solution .
  $0 studio failures/one-client.trace --solution .
`,
  async run(given, terminal) {
    const [what] = given.from(0);
    if (!(await namesSolution(given, what))) return openWithoutSolution(given, terminal);
    requirePagePackages();
    const listener = parseListener(given);
    const position = { ...parsePosition(given), edits: parseEdits(given.text('edits') ?? '') };
    using solution = await openSolution(given, terminal, what);
    const { trace } = solution;
    const content = traceContent(trace, trace.header.subject, what === undefined ? 'initial-state' : stemOf(what));
    return await serve({ ...content, solution: new SolutionRoute(solution) }, position, listener, given, terminal);
  },
};

const openWithoutSolution = withExternalNodes(async (given, terminal, external) => {
  const [what] = given.from(0);
  if (what === undefined) refuseModuleFlag(given.text('module'), 'the catalogue');
  if (what === undefined && given.has('nodes')) throw new UsageError('--nodes needs a protocol from the catalogue');
  const forRun = ['seed', 'edits', 'step', 'at', 'mistake'].find((flag) => given.has(flag));
  if (what === undefined && forRun !== undefined)
    throw new UsageError(`--${forRun} needs a protocol, a scenario or a trace`);
  if (what === undefined) external.refuse('no module is named');
  requirePagePackages();
  const out = given.text('out');
  if (out !== undefined) {
    if (what !== undefined)
      throw new UsageError(
        `--out exports the studio with all built-in protocols as a static site, and takes no argument: remove '${what}'`,
      );
    await writeSite(out);
    return printResult(given, terminal, { out }, `wrote the site to ${out}; serve it with any static file server\n`);
  }
  const listener = parseListener(given);
  const position = parsePosition(given);
  const shown = what === undefined ? NOTHING : await loadContent(given, terminal, external);
  external.stop();
  return serve(shown, position, listener, given, terminal);
});

interface Listener {
  readonly port: number;
  readonly checkHost: HostCheck;
}

function parseListener(given: Arguments): Listener {
  const port = given.number('port', { min: 0, max: 65_535 }) ?? 0;
  return { port, checkHost: hostCheck(parseAllowedHosts(given), ALLOWED_HOSTS_SETTING) };
}

/** Serves the studio until the user interrupts it. */
async function serve(
  shown: StudioContent,
  position: Pick<RunLink, 'edits' | 'at' | 'step'>,
  { port, checkHost }: Listener,
  given: Arguments,
  terminal: Terminal,
): Promise<number> {
  await studioBundle(); // takes seconds in a checkout, so the address is printed only when the page is ready
  const server = studioServer(shown, checkHost);
  const interrupted = terminal.interrupted();
  await new Promise<void>((listening, fail) => {
    const refuse = (error: Error): void => fail(new ListenError(`on 127.0.0.1:${port}`, error));
    server.once('error', refuse).listen({ host: '127.0.0.1', port, exclusive: true }, listening);
  });
  const query = shown.solution === undefined ? '' : `?${TOKEN_PARAMETER}=${shown.solution.token}`;
  const page = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${query}`;
  const link =
    shown.run === null ? '' : await formatLink({ ...NO_LINK, run: shown.run, seed: shown.seed ?? null, ...position });
  await printResult(given, terminal, { url: page + link }, `open ${page}${link} in a browser; press Ctrl-C to stop\n`);
  await interrupted;
  server.close();
  server.closeAllConnections();
  return EXIT.ok;
}

/** The trace, protocol or scenario that the studio opens in the browser, and the extra files to serve for it. */
interface StudioContent extends StudioFiles {
  readonly seed?: number;
}

const NOTHING: StudioContent = { run: null, modules: null, trace: null };

/** Number of steps shown from the end of a member's recording. */
const RECORDED_STEPS = 50_000;

async function loadContent(given: Arguments, terminal: Terminal, external: ExternalNodes): Promise<StudioContent> {
  const seed = given.number('seed', { min: 0, max: Number.MAX_SAFE_INTEGER });
  if (seed !== undefined) {
    requireProtocolOrScenario(given);
    return seedContent(given, terminal, seed, external);
  }
  if (!existsSync(given.at(0))) requireProtocol(given);
  const subject = subjectOf(given);
  const module = given.text('module');
  if (isModule(subject)) {
    refuseModuleFlag(module, subject);
    if (external.exec === null) return moduleContent(subject, external);
    return given.has('edits') ? editsContent(given, external) : seedContent(given, terminal, 1, external);
  }
  external.refuse('the studio shows a trace as it was recorded');
  const recording = recordingAt(subject);
  if (recording !== null) {
    const { trace, stepsBefore } = await loadRecording(recording, { last: RECORDED_STEPS }, module);
    const header = { ...trace.header, options: Object.assign({ stepsBefore }, trace.header.options) };
    return traceContent({ ...trace, header }, tracedSubject(trace.header, module), 'recording');
  }
  const trace = await readTrace(
    subject,
    `'${subject}', which is neither a module (.ts, .js) nor listed by 'coterie protocols'`,
  ).catch((error) => {
    refuseScenarioFile(subject); // only after the read has failed, because a trace may have any extension
    throw error;
  });
  if (trace.header.hasStates === true) {
    refuseModuleFlag(module, 'a trace with recorded states');
    return traceContent(trace, trace.header.subject, stemOf(subject));
  }
  const isListed = module === undefined && isOfOtherVersion(trace.header) && isMissingModule(trace.header.subject);
  return traceContent(trace, isListed ? MISSING_MODULE : tracedSubject(trace.header, module), stemOf(subject));
}

/**
 * Returns what the studio needs to open a protocol module. Loads the module here first, so that any error in it appears
 * in the terminal instead of the browser.
 */
async function moduleContent(subject: string, external: ExternalNodes): Promise<StudioContent> {
  await checkedOptions(subject, external);
  const modules = modulesOf(subject);
  return { run: modules?.address ?? subject, modules, trace: null };
}

async function checkedOptions(subject: string, external: ExternalNodes): Promise<ProcessModelOptions<unknown>> {
  const checkable = await loadCheckable(subject);
  if (checkable.type === 'model')
    throw new UsageError(
      `the studio requires a module that exports nodes (processes that exchange messages), but ${subject} exports a model (a plain state machine): use 'check' instead`,
    );
  return external.connectForCheck(subject, checkable.options);
}

/** Executes a counterexample of external nodes here, because the browser cannot run their program. */
async function editsContent(given: Arguments, external: ExternalNodes): Promise<StudioContent> {
  const subject = subjectOf(given);
  const check = await checkedOptions(subject, external);
  const edits = parseEdits(given.text('edits') ?? '');
  const { trace, violations } = blamingModule(() => editedRun(subject, { nodes: check.nodes, check }, edits)).branch;
  const [violation] = violations;
  const header = { ...trace.header, ...(violation && { reason: `${violation.property}: ${violation.reason}` }) };
  return traceContent(external.record({ ...trace, header }, check.nodes), subject, stemOf(subject));
}

function stemOf(subject: string): string {
  return entryFile(subject) === null ? basename(subject, extname(subject)) : subject.replaceAll('/', '-');
}

/**
 * Returns what the studio needs to open a trace.
 * @param subject  the protocol that the browser loads, in place of the one named in the trace's header
 * @param name  name of the trace in the page and its URL
 */
function traceContent({ header, steps }: Trace, subject: string, name: string): StudioContent {
  const modules = header.hasStates === true ? null : modulesOf(subject);
  const trace = { header: { ...header, subject: modules?.address ?? subject }, steps };
  return { run: `${name.replaceAll(/[#?%:\\]/g, '-')}.trace`, modules, trace };
}

async function seedContent(
  given: Arguments,
  terminal: Terminal,
  seed: number,
  external: ExternalNodes,
): Promise<StudioContent> {
  const subject = subjectOf(given);
  const trial = await loadTrial(subject, given.manyOf('without', ALL_FAULT_KINDS), given.text('module'), external);
  if ('system' in trial)
    throw new UsageError(
      "the studio cannot show a year-of-a-cluster scenario (a long-term simulation, which has no trace): use 'sim' with --report instead",
    );
  const isAsIs = given.has('as-is');
  // For a built-in scenario, pass only its name and the seed, and let the browser rerun the simulation. The trace of a
  // simulated store would be too large to share in a link.
  if (isBuiltInScenario(subject) && !isAsIs && !given.has('without'))
    return { ...NOTHING, run: `${subject}.jsonc`, seed };
  const onProgress = (done: string): void => terminal.progress(`seed ${seed}: ${done}`);
  const trace = await new ProgressTicker(terminal).finish(tracedSeed(trial, seed, { isAsIs, onProgress }));
  const complete =
    external.exec === null ? trace : external.record(trace, nodesInTrace(trial.protocol(trial.plan(seed))));
  return traceContent(complete, trace.header.subject, `${stemOf(subject)}-${seed}`);
}

/**
 * Returns the user's modules that the browser must load for `subject`. Returns null for the store and the built-in
 * protocols, whose code the studio always serves.
 */
function modulesOf(subject: string): UserModules | null {
  if (subject === MISSING_MODULE) return null;
  return subject === STORE || entryFile(subject) !== null ? null : new UserModules(resolve(locate(subject)));
}

function parsePosition(given: Arguments): Pick<RunLink, 'edits' | 'at' | 'step'> {
  const at = given.number('at', { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? null;
  const step = given.number('step', { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? null;
  if (at !== null && step !== null)
    throw new UsageError('--step and --at both say where to open the run: give only --step');
  // With --exec, the edits are already part of the recorded trace.
  return { edits: given.has('exec') ? [] : parseEdits(given.text('edits') ?? ''), at, step };
}
