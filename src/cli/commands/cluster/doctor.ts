import {
  checkMeasurements,
  examineCluster,
  examineMachine,
  formatLimit,
  formatValue,
} from '../../../store/admin/doctor.ts';
import type { Measurement } from '../../../store/admin/measurements.ts';
import { UnavailableError } from '../../../store/client/kv/errors.ts';
import { type Finding, isHealthy, note, problem } from '../../../store/health/finding.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, settings } from '../../command.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { columns } from '../../output/columns.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { describeFindings, findingsToJson } from '../../output/findings.ts';
import { printResult } from '../../output/json.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';
import type { Terminal } from '../../terminal.ts';

export const doctor: Command = {
  name: 'doctor',
  summary: 'Measure disk, CPU and network performance, and report problems',
  arguments: [],
  flags: settings({
    data: { value: 'DIR', help: "The member's data directory, which need not exist yet (default: ./coterie-data)" },
    ...ENDPOINT_FLAGS,
  }),
  notes: `
Run it on a member's machine; the member may be running. The command writes a temporary 33 MB file next to the
data and does not change any key. Each latency is the 99th percentile of up to 200 samples. Exits with 1 if a
measurement misses its limit, or if the cluster has a problem that 'status' reports.

Example:

  $0 doctor --data ./data
`,
  async run(given, terminal) {
    const measurements: Measurement[] = [];
    const findings: Finding[] = [];
    for await (const result of examine(given, terminal)) {
      terminal.progress(result.what);
      if ('level' in result) findings.push(result);
      else measurements.push(result);
    }
    terminal.progress(null);
    findings.unshift(...checkMeasurements(measurements));
    const healthy = isHealthy(findings);
    const json = {
      healthy,
      measurements: measurements.map(({ remedy, ...figures }) => figures),
      findings: findingsToJson(findings),
    };
    const verdict = healthy ? 'healthy: all measurements are within their limits\n' : '';
    await printResult(given, terminal, json, `${table(measurements)}\n${verdict}${describeFindings(findings)}`);
    return healthy ? EXIT.ok : EXIT.failed;
  },
};

/**
 * Examines the cluster before the local machine, because the cluster reports a stalled disk, on which the local check
 * could hang. The report still lists the machine first.
 */
async function* examine(given: Arguments, terminal: Terminal): AsyncGenerator<Measurement | Finding> {
  const cluster: (Measurement | Finding)[] = [];
  for await (const result of examineMembers(given, terminal)) {
    terminal.progress(result.what);
    cluster.push(result);
  }
  const mayHang = cluster.some(({ code }) => code === 'diskStalled');
  terminal.progress('measuring the disk: if this does not end, the disk hangs');
  yield* examineMachine(given.text('data') ?? './coterie-data', mayHang);
  yield* cluster;
}

/** An unreachable cluster is a problem only if endpoints were given: doctor also runs before the first member starts. */
async function* examineMembers(given: Arguments, { env }: Terminal): AsyncGenerator<Measurement | Finding> {
  const [endpoints, options] = [parseEndpoints(given, env), parseConnectOptions(given, env)];
  try {
    yield* examineCluster(endpoints, options, new SuggestedCommands(given));
  } catch (error) {
    const diagnosed = await diagnose(error, endpoints, options);
    if (!(diagnosed instanceof UnavailableError)) throw diagnosed;
    yield (given.has('endpoints') ? problem : note)('unreachable', 'the network was not measured', diagnosed.message);
  }
}

function table(measurements: readonly Measurement[]): string {
  const rows = measurements.map((row) => [
    row.what,
    formatValue(row.median, row),
    formatValue(row.value, row),
    formatLimit(row),
  ]);
  return columns([['MEASURED', 'MEDIAN', 'RESULT', 'SHOULD BE'], ...rows]);
}
