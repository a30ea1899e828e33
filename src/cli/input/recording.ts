import { type RecordedRun, replayRecording, type StepRange } from '../../store/verification/recordings/recorded-run.ts';
import { UsageError } from '../command.ts';
import { tracedProtocol } from '../modules/trials.ts';

/**
 * Replays the steps that a member recorded with `serve --record`. A recording names the module to run and may be
 * untrusted, so modules/project.ts restricts which modules it can load.
 * @param module  the value of `--module`
 */
export async function loadRecording(directory: string, steps: StepRange, module?: string): Promise<RecordedRun> {
  const run = await replayRecording(directory, steps, (header) => tracedProtocol(header, module));
  if (run === null)
    throw new UsageError(
      `"${directory}" contains no readable recording: expected the files that 'serve --record' writes`,
    );
  return run;
}
