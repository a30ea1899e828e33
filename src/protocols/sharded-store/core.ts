import { type Address, Process } from '../../kernel/index.ts';
import type { Message, Of, ShardMap, Split } from './messages.ts';

interface CoreRecord {
  readonly map: ShardMap;
  readonly split: Split | null;
}

/** The consistent core keeps the map, and has partitions split off into new groups, one at a time. */
export class Core extends Process<Message, never, CoreRecord> {
  map: ShardMap;
  split: Split | null = null;

  constructor(map: ShardMap) {
    super();
    this.map = map;
  }

  override onRecord(record: CoreRecord): void {
    Object.assign(this, record);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'map?') this.send(from, { type: 'map', map: this.map });
    if (message.type === 'split') this.begin(message);
    if (message.type === 'resend') this.urge();
    if (message.type === 'opened' && message.split.epoch === this.split?.epoch) this.end(message.split);
  }

  private begin({ partition, to }: Of<'split'>): void {
    const { map } = this;
    if (this.split !== null || to in map.epochs) return;
    this.note({ map, split: { partition, to, epoch: Math.max(...Object.values(map.epochs)) + 1 } });
    this.urge();
  }

  /** Each step of a split can be repeated, so one that is stuck begins again. */
  private urge(): void {
    const { split } = this;
    if (split !== null) this.send(ownerOf(split.partition, this.map), { type: 'give', split });
  }

  private end({ partition, to, epoch }: Split): void {
    const epochs = { ...this.map.epochs, [ownerOf(partition, this.map)]: epoch, [to]: epoch };
    this.note({ map: { owners: this.map.owners.with(partition, to), epochs }, split: null });
  }

  private note(record: CoreRecord): void {
    this.onRecord(record);
    this.persist(record);
  }
}

export function ownerOf(partition: number, { owners }: ShardMap): Address {
  const owner = owners[partition];
  if (owner === undefined) throw new Error(`the map has ${owners.length} partitions, and no partition ${partition}`);
  return owner;
}
