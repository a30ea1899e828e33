import { Random } from '../../src/exports/kernel.ts';
import { fuzzGrpc } from './grpc.ts';
import { fuzzMembers } from './members.ts';
import { fuzzNative } from './native.ts';
import { fuzzQueueStreams } from './queue-streams.ts';
import { fuzzRequestReply } from './request-reply.ts';

/** Sends what chance draws to a port of its own, throws if that does harm, and names what came of it. */
type Fuzzer = (random: Random, saw: (outcome: string) => void) => Promise<void>;

const FUZZERS: Readonly<Record<string, Fuzzer>> = {
  grpc: fuzzGrpc,
  native: fuzzNative,
  'queue streams': fuzzQueueStreams,
  members: fuzzMembers,
  'request-reply': fuzzRequestReply,
};

/** Runs one seed of every fuzzer, and adds to the counts of outcomes. */
export async function fuzz(seed: number, outcomes: Map<string, number> = new Map()): Promise<void> {
  // What a server throws comes out of a socket's event, and not out of the fuzzer.
  const printCommand = (): void => console.error(`run it again: npm run hunt -- --fuzz --from ${seed}`);
  process.once('uncaughtExceptionMonitor', printCommand);
  for (const [port, fuzzer] of Object.entries(FUZZERS)) {
    const saw = (outcome: string) =>
      outcomes.set(`${port}: ${outcome}`, (outcomes.get(`${port}: ${outcome}`) ?? 0) + 1);
    await fuzzer(new Random(`${port} ${seed}`), saw).catch((cause) => {
      throw new Error(`seed ${seed} harms the port for ${port}`, { cause });
    });
  }
  process.off('uncaughtExceptionMonitor', printCommand);
}
