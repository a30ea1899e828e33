/**
 * The moves of a Byzantine node that need no knowledge of the protocol. It can replay any message that it has seen, and
 * edit it at any depth: drop a field or a list element, add an element, or swap in another value that it has seen.
 * Every decision is a `choose`, so the simulator samples the moves, and the model checker tries them all.
 */
import { equal } from '../kernel/data/equal.ts';
import { isRecord } from '../kernel/is-object.ts';
import { type Message, Part } from '../kernel/process.ts';

type Fields = Readonly<Record<string, unknown>>;

/** What a protocol's cryptography lets a faulty node do. */
export interface Signing {
  /** Signs an edited message, or an object inside it, with a key that the node holds. Returns other objects unchanged. */
  sign(part: Fields): object;
  /** Whether an object is authentic by assumption. It can then be moved, but not edited. Default: false. */
  isSealed?(part: Fields): boolean;
}

const UNSIGNED: Signing = { sign: (part) => part };

/** Remembers values as JSON text, because the runtimes copy a process's state at each step, and strings are shared. */
export class Adversary<M extends Message> extends Part<M> {
  /** The values in the messages that the node has seen, by `kindOf`. */
  values: Map<string, Set<string>> = new Map();
  /** The messages that the node has seen, including those inside other messages, by type. */
  messages: Map<string, Set<string>> = new Map();

  observe(message: M): void {
    this.remember(message, 'message');
  }

  /** Chooses any message that the node has seen. Rare types are as likely as frequent ones. */
  replay(): M {
    const type = this.choose([...this.messages.keys()].sort());
    return JSON.parse(this.choose(textsOf(this.messages, type)));
  }

  /** Returns `message` with one edit, and with every object around the edit signed again. It may be malformed. */
  edit(message: M, signing: Signing = UNSIGNED): M {
    return this.editInside(message, 'message', signing) as M;
  }

  private remember(value: unknown, name: string): void {
    // One wrong signature is as good as another.
    if (name === 'signature') return;
    const text = JSON.stringify(value);
    // An empty list or a null has no fields to go by, so objects are also listed under the name of their field.
    if (isRecord(value)) add(this.values, name, text);
    if (!add(this.values, kindOf(value, name), text)) return;
    if (Array.isArray(value)) for (const each of value) this.remember(each, `${name}[]`);
    if (!isRecord(value)) return;
    for (const [field, each] of Object.entries(value)) this.remember(each, field);
    if (typeof value['type'] === 'string') add(this.messages, value['type'], text);
  }

  private editInside(value: object, name: string, signing: Signing): object {
    if (Array.isArray(value)) return this.editList(value, name, signing);
    const fields = value as Fields;
    if (Object.keys(fields).length === 0) return fields;
    const field = this.choose(Object.keys(fields));
    // Runtimes deliver only messages that have a type.
    const changed = this.change(fields[field], field, signing, name !== 'message' || field !== 'type');
    const { [field]: _, ...others } = fields;
    const edited = changed === undefined ? others : { ...fields, [field]: changed };
    const signed = signing.sign(edited) as Fields;
    // Signing must not undo an edit of the signer or of the signature.
    return equal(signed[field], changed) ? signed : edited;
  }

  private editList(list: readonly unknown[], name: string, signing: Signing): readonly unknown[] {
    const element = `${name}[]`;
    const index = this.choose([...list.keys(), 'append' as const]);
    if (index === 'append') {
      const seen = textsOf(this.values, kindOf(list[0], element));
      return seen.length === 0 ? list : [...list, JSON.parse(this.choose(seen))];
    }
    const changed = this.change(list[index], element, signing, true);
    return changed === undefined ? list.toSpliced(index, 1) : list.with(index, changed);
  }

  /** Returns what takes the place of a value, or undefined to drop it. */
  private change(value: unknown, name: string, signing: Signing, mayDrop: boolean): unknown {
    const isOpen = Array.isArray(value) || (isRecord(value) && !signing.isSealed?.(value));
    const move = this.choose([...(isOpen ? ['edit'] : []), 'swap', ...(mayDrop ? ['drop'] : [])]);
    if (move === 'edit') return this.editInside(value as object, name, signing);
    if (move === 'drop') return undefined;
    const others = new Set(textsOf(this.values, kindOf(value, name)));
    for (const each of unseenValuesLike(value)) others.add(JSON.stringify(each));
    others.delete(JSON.stringify(value));
    return others.size === 0 ? value : JSON.parse(this.choose([...others]));
  }
}

/** Returns whether the text is new. */
function add(index: Map<string, Set<string>>, key: string, text: string): boolean {
  const texts = index.get(key) ?? new Set();
  if (texts.has(text)) return false;
  index.set(key, texts.add(text));
  return true;
}

/** The order does not depend on the order in which the messages arrived. */
function textsOf(index: Map<string, Set<string>>, key: string): string[] {
  return [...(index.get(key) ?? [])].sort();
}

/** Values of one kind can replace each other: objects with the same fields, and other values of the same field. */
function kindOf(value: unknown, name: string): string {
  return isRecord(value) ? `{${Object.keys(value).sort().join()}}` : name;
}

/** Values that nobody may have sent. Without them, a short run has nothing to swap a view or a digest with. */
function unseenValuesLike(value: unknown): unknown[] {
  if (typeof value === 'number') return [value - 1, value + 0.5, value + 1, value + 100];
  if (typeof value === 'string') return [`${value}?`];
  if (typeof value === 'boolean') return [!value];
  return Array.isArray(value) ? [[]] : [null];
}
