import type { Address } from '../../kernel/address.ts';
import {
  CORE,
  type Entry,
  type Message,
  type Of,
  type Order,
  type Query,
  RESCUER,
  SEQUENCER,
  type Split,
} from './messages.ts';
import { Replicated } from './replicated.ts';
import { CLOCK_REVISION } from './sequencer.ts';
import type { Shard } from './shard.ts';
import { overlap, type Row, versionOf } from './transaction.ts';

/** The leader of this ballot needs a number for a request. */
export interface Fetch {
  readonly ballot: number;
  readonly from: Address;
  readonly request: Order | Of<'watch'>;
}

export interface Reader {
  readonly ballot: number;
  readonly from: Address;
  readonly query: Query;
  readonly at: number | 'latest';
  /** These fetches were under way when the position was known, and write its keys. Later ones get higher numbers. */
  readonly behind: readonly string[];
}

/**
 * The leaders of a group number orders, put them into the log, and answer queries. Safety rests on one fact: once a
 * leader has called a position complete, no entry is executed at or below it.
 */
export class Group extends Replicated<Entry> {
  fetched = 0;
  fetches: Map<string, Fetch> = new Map();
  /** Replaced leaders have proposed these to a minority. Any later phase 1 may find them, or not. */
  strays: Entry[] = [];
  /** These have met a lock. */
  blocked: Entry[] = [];
  readers: Reader[] = [];
  ceding: (Of<'cede'> & { readonly number: number }) | null = null;
  handingOff: (Of<'handOff'> & { readonly number: number }) | null = null;
  readonly shard: Shard;

  constructor(life: number, shard: Shard) {
    super(life);
    this.shard = shard;
  }

  override onRecord(record: Entry | { readonly promised: number }): void {
    if ('promised' in record) this.promised = record.promised;
    else this.shard.execute(record);
  }

  override onMessage(from: Address, message: Message): void {
    if (isOrder(message)) this.onOrder(from, message);
    if (message.type === 'number') this.onNumber(message);
    if (message.type === 'read' || message.type === 'watch') this.onQuery(from, message);
    if (message.type === 'unused?' && this.shard.isUnused(message)) this.send(from, { type: 'unused' });
    if (message.type === 'give') this.give(message.split);
    if (message.type === 'elect') this.elect();
    if (message.type === 'disaster') this.onDisaster();
    if (message.type === 'resend') this.resend();
    if (message.type === 'timeout') this.onTimeout();
    this.proceed();
  }

  /** A leader takes office: it executes what phase 1 has found, and proposes an entry of its own. */
  override onTimer(): void {
    super.onTimer();
    for (const entry of this.strays.splice(0)) {
      if (!this.shard.admits(entry)) continue;
      if (this.choose(['found', 'missed']) === 'found') this.execute(entry);
      else this.strays.push(entry);
    }
    const { leaving } = this.shard;
    const request: Order = leaving === null ? { type: 'noop' } : { type: 'remove', member: leaving };
    this.fetch({ ballot: this.leaseholder, from: this.self, request });
  }

  /** Rules 3 and 4: every order takes a number, whatever it does. */
  protected onOrder(from: Address, request: Order): void {
    const leaders = this.leaders.filter((ballot) => this.takesNumbers(ballot));
    if (leaders.length > 0) this.fetch({ ballot: this.choose(leaders), from, request });
  }

  /** Rule 1: while the old lease runs, its holder calls positions complete. */
  protected takesNumbers(ballot: number): boolean {
    return this.hasWaited(ballot);
  }

  /** Rule 2: a number is asked for after its request has come, and serves no other. */
  protected fetch(fetch: Fetch): void {
    this.fetched += 1;
    const id = `${fetch.ballot}.${this.fetched}`;
    this.fetches.set(id, fetch);
    this.send(SEQUENCER, { type: 'number?', id });
  }

  /** A leader in office has its entry chosen in this step: a slow quorum looks the same as a slow number. */
  protected onNumber({ id, number }: Of<'number'>): void {
    const fetch = this.fetches.get(id);
    if (fetch === undefined) return;
    this.fetches.delete(id);
    const { ballot, from, request } = fetch;
    if (request.type === 'watch') return this.enqueue({ ballot, from, query: request, at: number });
    const entry = { number, ballot, from, order: request };
    if (!this.isInOffice(ballot)) this.strays.push(entry);
    else if (this.shard.admits(entry)) this.execute(entry);
    else this.fetch(fetch);
  }

  protected execute(entry: Entry): void {
    const { number, from, order } = entry;
    this.persist(entry);
    const answer = this.shard.execute(entry);
    if (answer === 'waits') this.blocked.push(entry);
    else if (answer) this.send(answer.type === 'opened' ? CORE : from, answer);
    if (order.type === 'cede') this.ceding = { ...order, number };
    if (order.type === 'handOff') this.handingOff = { ...order, number };
    // The member that leaves may be the leader, so the next leader removes it.
    if (order.type === 'move' && this.shard.leaving !== null) this.elect();
  }

  /** Goes on with all that need wait no longer. */
  private proceed(): void {
    for (const entry of this.blocked.splice(0)) {
      if (this.shard.mustWait(entry.order)) this.blocked.push(entry);
      else this.resume(entry);
    }
    for (const reader of this.readers.splice(0)) {
      if (this.mayAnswer(reader)) this.send(reader.from, this.answer(reader));
      else this.readers.push(reader);
    }
    if (this.ceding !== null && this.isDrained(this.ceding.number)) this.handOver(this.ceding);
    if (this.handingOff !== null && this.isDrained(this.handingOff.number)) this.reportState(this.handingOff);
  }

  /** Rule 7: the holder of the lock may have committed above the old number. */
  protected resume({ ballot, from, order }: Entry): void {
    this.fetch({ ballot, from, request: order });
  }

  private onQuery(from: Address, query: Query): void {
    const ballot = this.leaseholder;
    if (!this.leaders.includes(ballot)) return;
    if (query.type === 'watch') this.fetch({ ballot, from, request: query });
    else this.enqueue({ ballot, from, query, at: query.at });
  }

  private enqueue(reader: Omit<Reader, 'behind'>): void {
    const ahead = [...this.fetches].filter(
      ([, { ballot, request }]) => ballot === reader.ballot && this.writes(request, reader.query),
    );
    this.readers.push({ ...reader, behind: ahead.map(([id]) => id) });
  }

  private mayAnswer(reader: Reader): boolean {
    return (
      this.hasLease(reader.ballot) && // rule 14: now that the position is known
      this.hasOwnEntry(reader.ballot) && // rule 16
      !this.isBehindEntry(reader) && // rules 12 and 13
      !this.isBehindLock(reader)
    );
  }

  /** From then on the strays of earlier leaders are skipped, whoever finds them. */
  protected hasOwnEntry(ballot: number): boolean {
    return this.shard.ballot >= ballot;
  }

  protected isBehindEntry({ ballot, behind }: Reader): boolean {
    return behind.some((id) => this.fetches.has(id)) || this.strays.some((entry) => entry.ballot === ballot);
  }

  /** A watch waits for no lock: it ends at the watermark. */
  protected isBehindLock({ query, at }: Reader): boolean {
    const earlier = this.shard.prepared().filter(({ number }) => at === 'latest' || number <= at);
    return query.type === 'read' && earlier.some(({ attempt }) => this.writes({ type: 'prepare', attempt }, query));
  }

  private writes(request: Message, { share }: Query): boolean {
    if (request.type !== 'write' && request.type !== 'prepare') return false;
    return overlap(this.shard.exclusive(request.attempt.transaction), share.keys);
  }

  private answer({ query: { type, id, share }, at }: Reader): Message {
    const { shard } = this;
    if (!shard.isCurrent(share.epoch)) return { type: 'refused', id, horizon: shard.horizon };
    const position = at === 'latest' ? Math.max(...share.keys.map((key) => versionOf(key, shard.rows))) : at;
    const through = type === 'watch' ? shard.watermark(position) : position;
    const rows = shard.rows.filter(({ key, revision }) => share.keys.includes(key) && revision <= through);
    return { type: 'rows', id, rows, through };
  }

  private give(split: Split): void {
    const through = this.copiesThrough();
    const rows = this.shard.rowsOf(split.partition).filter(({ revision }) => revision <= through);
    this.send(split.to, { type: 'copy', split, rows, through });
  }

  /** Rule 19: the next copy goes on from here, so nothing may land below. */
  protected copiesThrough(): number {
    return this.shard.watermark();
  }

  protected isDrained(cede: number): boolean {
    return this.shard.watermark() >= cede;
  }

  private handOver(cede: Of<'cede'>): void {
    const { split } = cede;
    this.send(split.to, { type: 'open', split, rows: this.rest(cede), receipts: [...this.shard.receipts] });
    this.ceding = null;
  }

  /** A transaction that was prepared before the cede may have committed above it, and above the watermark too. */
  protected rest({ split, copied }: Of<'cede'>): readonly Row[] {
    return this.shard.rowsOf(split.partition).filter(({ revision }) => revision > copied);
  }

  /** The model copies all rows after the handoff. The store copies most of them earlier, under rule 19. */
  private reportState({ merge }: Of<'handOff'>): void {
    const rows = merge.partitions.flatMap((partition) => this.shard.rowsOf(partition));
    this.send(CORE, { type: 'handedOff', merge, state: { rows, receipts: [...this.shard.receipts] } });
    this.handingOff = null;
  }

  /** Whoever waits here will ask again, too. */
  private resend(): void {
    this.stepDown();
    this.blocked = [];
    this.readers = [];
    for (const id of this.fetches.keys()) this.send(SEQUENCER, { type: 'number?', id });
  }

  /** The surviving replica has missed the group's refusals. Lost votes and writes would break atomicity by themselves. */
  private onDisaster(): void {
    this.shard.refusals.clear();
    this.shard.horizon = this.horizonAfterDisaster();
  }

  /** Rule 23: another participant may already have aborted an attempt because of a refusal that is now lost. */
  protected horizonAfterDisaster(): number {
    return CLOCK_REVISION;
  }

  /** Takes every coordinator for dead, and every refusal for old. */
  private onTimeout(): void {
    for (const { attempt } of this.shard.votes.values()) this.send(RESCUER, { type: 'doubt', attempt });
    if (this.shard.refusals.size > 0) this.onOrder(this.self, { type: 'horizon', position: this.shard.number });
  }
}

const ORDERS: readonly Message['type'][] = [
  ...(['write', 'prepare', 'inquire', 'commit', 'drop', 'horizon', 'attach', 'move'] as const),
  ...(['copy', 'cede', 'open', 'handOff', 'openMerged', 'retire', 'release'] as const),
];

function isOrder(message: Message): message is Order {
  return ORDERS.includes(message.type);
}
