import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import type { Merge, Message, Of, ShardMap, SourceState, Split } from './messages.ts';

interface CoreRecord {
  readonly map: ShardMap;
  readonly split: Split | null;
  readonly merge: Merge | null;
  readonly references?: readonly number[];
  readonly canceled?: readonly Address[];
}

/** The consistent core keeps the map, and drives splits and merges, one at a time. */
export class Core extends Process<Message, never, CoreRecord> {
  map: ShardMap;
  split: Split | null = null;
  merge: Merge | null = null;
  /**
   * The partitions whose owners participate in the revocation of the lease of `attach`, which left has used. In the
   * store, the lease group keeps these references.
   */
  references: readonly number[] = [0, 1];
  /** The new groups of canceled splits and merges. They may have opened, but no map ever leads to them. */
  canceled: readonly Address[] = [];
  /** The partitions of a put with the lease that the lease group has prepared and not yet committed. */
  attaching: readonly number[] = [];
  /** The references that remain if the group that was asked has no key, and those of the puts committed since. */
  narrowing: { readonly kept: readonly number[]; readonly attached: readonly number[] } | null = null;
  /** State of each source of the merge that has handed off its keys. Lost in a crash. */
  sources: Map<Address, SourceState> = new Map();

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
    if (message.type === 'cancel') this.cancel();
    if (message.type === 'opened' && message.split.epoch === this.split?.epoch) this.end(message.split);
    if (message.type === 'merge') this.beginMerge(message);
    if (message.type === 'handedOff' && message.merge.epoch === this.merge?.epoch) this.onHandedOff(from, message);
    if (message.type === 'merged' && message.merge.epoch === this.merge?.epoch) this.endMerge(message.merge);
    if (message.type === 'putWithLease') this.prepareAttachment(message);
    if (message.type === 'attached') this.commitAttachment();
    if (message.type === 'narrow') this.beginNarrowing(message);
    if (message.type === 'unused') this.endNarrowing();
  }

  private begin({ partition, to }: Of<'split'>): void {
    const { map } = this;
    if (!this.mayCreate(to)) return;
    this.note({ map, split: { partition, to, epoch: nextEpoch(map) }, merge: null });
    this.urge();
  }

  /** The map keeps the epochs of deleted groups, so a group's name is never used again. */
  private mayCreate(group: Address): boolean {
    return this.split === null && this.merge === null && !(group in this.map.epochs);
  }

  /** Each step of a split or merge can be repeated, so one that is stuck begins again. */
  private urge(): void {
    const { split } = this;
    if (split !== null) this.send(ownerOf(split.partition, this.map), { type: 'give', split });
    if (this.merge !== null)
      for (const source of this.merge.from) this.send(source, { type: 'handOff', merge: this.merge });
  }

  /** Rule 24: until the map has changed, nobody can have written to the new group. */
  protected cancel(): void {
    const { split, merge, map } = this;
    if (split !== null) this.takeBack([ownerOf(split.partition, map)], split, map);
    if (merge !== null) this.takeBack(merge.from, merge, map);
  }

  protected takeBack(sources: readonly Address[], transfer: Split | Merge, { owners }: ShardMap): void {
    const epoch = this.epochAfterCancel(transfer);
    const changed = Object.fromEntries([...sources, transfer.to].map((group) => [group, epoch]));
    const map = { owners, epochs: { ...this.map.epochs, ...changed } };
    this.note({ map, split: null, merge: null, canceled: [...this.canceled, transfer.to] });
    this.sources.clear();
    for (const source of sources)
      this.send(source, { type: 'release', epoch, partitions: partitionsOf([source], map) });
  }

  /** Rule 24: a source may or may not have handed off its keys, and its new epoch must be above both. */
  protected epochAfterCancel({ epoch }: Split | Merge): number {
    return epoch + 1;
  }

  protected end({ partition, to, epoch }: Split): void {
    const epochs = { ...this.map.epochs, [ownerOf(partition, this.map)]: epoch, [to]: epoch };
    this.note({ map: { owners: this.map.owners.with(partition, to), epochs }, split: null, merge: null });
  }

  private beginMerge({ from, to }: Of<'merge'>): void {
    const { map } = this;
    if (!this.mayCreate(to) || !from.every((source) => map.owners.includes(source))) return;
    const partitions = partitionsOf(from, map);
    this.note({ map, split: null, merge: { from, to, partitions, epoch: nextEpoch(map) } });
    this.urge();
  }

  private onHandedOff(source: Address, { merge, state }: Of<'handedOff'>): void {
    this.sources.set(source, state);
    if (!this.mayOpen(merge)) return;
    const sources = merge.from.flatMap((group) => this.sources.get(group) ?? []);
    this.send(merge.to, { type: 'openMerged', merge, sources });
  }

  /** Rule 20: a source that has not handed off its keys can still write them. */
  protected mayOpen({ from }: Merge): boolean {
    return from.every((source) => this.sources.has(source));
  }

  private endMerge(merge: Merge): void {
    const { from, to, epoch } = merge;
    const owners = this.map.owners.map((owner) => (from.includes(owner) ? to : owner));
    this.note({
      map: { owners, epochs: { ...this.map.epochs, [to]: epoch } },
      split: null,
      merge: null,
      references: this.widenedReferences(merge),
    });
    this.sources.clear();
    this.cancelNarrowing();
    for (const source of from) this.send(source, { type: 'retire' });
  }

  /** Rule 20: the merged group may attach keys in any of its partitions, and then split. */
  protected widenedReferences({ partitions }: Merge): readonly number[] {
    const { references } = this;
    return partitions.some((one) => references.includes(one))
      ? [...new Set([...references, ...partitions])]
      : references;
  }

  private prepareAttachment({ key, group }: Of<'putWithLease'>): void {
    this.attaching = partitionsOf([group], this.map);
    this.setReferences([...this.references, ...this.attaching]);
    this.send(group, { type: 'attach', key, isReferenced: true });
  }

  private commitAttachment(): void {
    const { narrowing, attaching } = this;
    if (narrowing !== null) this.narrowing = { ...narrowing, attached: [...narrowing.attached, ...attaching] };
    this.attaching = [];
  }

  private beginNarrowing({ group }: Of<'narrow'>): void {
    const partitions = partitionsOf([group], this.map);
    this.narrowing = { kept: this.references.filter((one) => !partitions.includes(one)), attached: [] };
    this.send(group, { type: 'unused?', epoch: this.map.epochs[group] ?? 0 });
  }

  private endNarrowing(): void {
    const { narrowing } = this;
    if (narrowing === null) return;
    this.setReferences([...narrowing.kept, ...this.concurrentAttachments(narrowing.attached)]);
    this.narrowing = null;
  }

  /** Rule 25: the group may have replied before it received a put that is prepared now, or has committed since. */
  protected concurrentAttachments(committed: readonly number[]): readonly number[] {
    return [...this.attaching, ...committed];
  }

  /** Rule 25: a reply from before a merge says nothing about the keys that the merged group attaches. */
  protected cancelNarrowing(): void {
    this.narrowing = null;
  }

  private setReferences(references: readonly number[]): void {
    const { map, split, merge } = this;
    this.note({ map, split, merge, references: [...new Set(references)].sort() });
  }

  private note(record: CoreRecord): void {
    this.onRecord(record);
    this.persist(record);
  }
}

function nextEpoch({ epochs }: ShardMap): number {
  return Math.max(...Object.values(epochs)) + 1;
}

function partitionsOf(groups: readonly Address[], map: ShardMap): number[] {
  return [...map.owners.keys()].filter((partition) => groups.includes(ownerOf(partition, map)));
}

export function ownerOf(partition: number, { owners }: ShardMap): Address {
  const owner = owners[partition];
  if (owner === undefined) throw new Error(`the map has ${owners.length} partitions, and no partition ${partition}`);
  return owner;
}
