/** Finds where two runs of one seed diverge. */
import { isDeepStrictEqual } from 'node:util';
import { decode } from '../../../kernel/data/decode.ts';
import { print } from '../../../kernel/data/print.ts';
import type { AnyPacket, RunEvent, RunRecord } from '../run-record.ts';
import { describeExit, formatTime } from './last-events.ts';
import { previewBytes, shorten } from './transfer.ts';
import { transfersOf } from './transfers.ts';

const CONTEXT_LENGTH = 40;
const SHOWN_LENGTH_MAX = 120;

/** Returns each run's description of the first event at which the two differ, or null if the runs are the same. */
export function firstDifference(first: RunRecord, second: RunRecord): readonly [string, string] | null {
  const count = Math.max(first.events.length, second.events.length);
  let index = 0;
  while (index < count && isDeepStrictEqual(comparable(first.events[index]), comparable(second.events[index]))) {
    index += 1;
  }
  const asPackets = [describeAt(first, index), describeAt(second, index)] as const;
  if (index === count && isDeepStrictEqual(...asPackets)) return null;
  const [[firstLead, firstBytes], [secondLead, secondBytes]] = asPackets;
  const calls = [storeCallAt(first, index) ?? firstBytes, storeCallAt(second, index) ?? secondBytes] as const;
  const [firstText, secondText] = calls[0] === calls[1] ? [firstBytes, secondBytes] : calls;
  let shared = 0;
  while (shared < firstText.length && firstText[shared] === secondText[shared]) shared += 1;
  const start = shared < firstText.length || shared < secondText.length ? Math.max(0, shared - CONTEXT_LENGTH) : 0;
  const excerpt = (text: string): string => shorten(start > 0 ? `…${text.slice(start)}` : text, SHOWN_LENGTH_MAX);
  return [`${firstLead} ${excerpt(firstText)}`.trim(), `${secondLead} ${excerpt(secondText)}`.trim()];
}

function storeCallAt(run: RunRecord, index: number): string | undefined {
  const event = run.events[index];
  if (event?.type !== 'send' || event.packet.type !== 'data') return undefined;
  return transfersOf(run).find(({ sentIn }) => sentIn === index)?.text;
}

function comparable(event: RunEvent | undefined): unknown {
  return event?.type === 'exit' ? { ...event, error: describeExit(event) } : event;
}

/** Describes an event, or the run's outcome if it has no such event. `text` may be long. */
function describeAt(run: RunRecord, index: number): readonly [lead: string, text: string] {
  const { events, failure } = run;
  const event = events[index];
  if (event === undefined) {
    return failure === null
      ? ['the run passed', '']
      : [`at ${formatTime(failure.atMs)} the run failed:`, failure.summary];
  }
  const at = `at ${event.atMs} ms`;
  switch (event.type) {
    case 'fault':
      return [`${at} a fault started:`, print(event.fault)];
    case 'boot':
      return [`${at} ${event.machine} booted`, ''];
    case 'crash':
      return [`${at} ${event.machine} crashed`, ''];
    case 'exit':
      return [`${at} ${event.machine}`, describeExit(event)];
    case 'output':
      return [`${at} ${event.machine} printed:`, event.text];
    case 'send':
      return [`${at} ${event.machine} sent to ${event.to}:`, describePacket(event.packet)];
    case 'receive':
      return [`${at} ${event.machine} received from ${event.from}:`, describePacket(event.packet)];
    case 'embedded':
      return [`${at} at the embedded store of ${event.machine}:`, event.message.content.text];
    default:
      return event satisfies never;
  }
}

function describePacket(packet: AnyPacket): string {
  if (packet.type === 'data') return print(decode(packet.bytes));
  if (!('bytes' in packet)) return print(packet);
  const text = previewBytes(packet.bytes, packet.bytes.length);
  return text.startsWith('0x') ? `0x${Buffer.from(packet.bytes).toString('hex')}` : text;
}
