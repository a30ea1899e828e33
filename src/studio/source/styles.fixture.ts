/** Processes that dispatch in different styles, for the tests of handler.ts. */
import { type Address, Part, Process } from '../../exports/kernel.ts';

export interface Note {
  readonly type: 'ping' | 'pong' | 'stop' | 'other';
}

export class Switching extends Process<Note, 'tick' | { readonly type: 'retry' }> {
  log: string[] = [];
  role = { type: 'pong' };

  override onMessage(from: Address, message: Note): void {
    if (this.role.type === 'ping') this.log.push('the role is not the message');
    if (this.isIgnored(message)) return;
    switch (message.type) {
      case 'ping':
        return this.reply(from);
      // A comment with a brace } and a label, case 'other':
      case 'pong':
      case 'stop':
        this.log.push('}');
        break;
      default:
        this.log.push('default');
    }
  }

  override onTimer(timer: 'tick' | { readonly type: 'retry' }): void {
    if (typeof timer === 'string') this.log.push('string');
    else this.log.push('object');
  }

  protected reply(to: Address): void {
    this.log.push(this.describe({ to }).text);
  }

  protected describe({ to }: { readonly to: Address }): { readonly text: string } {
    return { text: to };
  }

  private isIgnored({ type }: Note): boolean {
    if (type === 'other') return this.log.length > 0;
    return false;
  }
}

export class Overriding extends Switching {
  override onMessage(from: Address, message: Note): void {
    if (message.type !== 'stop') return super.onMessage(from, message);
    this.log = [];
  }

  protected override describe(): { readonly text: string } {
    return { text: 'changed' };
  }
}

class Role extends Part<Note> {
  count = 0;

  receive(note: Note): void {
    const { type } = note;
    if (type === 'ping' && this.count > 0) this.add(1);
    else if (type === 'ping' || type === 'pong') this.count += 2;
    else this.count = 0;
  }

  add(count: number): void {
    this.count += count;
  }
}

export class Delegating extends Process<Note> {
  roles: Map<string, Role> = new Map([['only', new Role()]]);

  override onMessage(_from: Address, message: Note): void {
    for (const role of this.roles.values()) role.receive(message);
  }
}

export class Table extends Process<{ readonly type: 'ping' }> {
  last = '';

  override onMessage(_from: Address, message: { readonly type: 'ping' }): void {
    this[message.type](message);
  }

  ping({ type }: { readonly type: string }): void {
    this.last = type;
  }
}

export class Wrapping extends Switching {
  override onMessage(from: Address, message: Note): void {
    this.guarded(() => super.onMessage(from, message));
  }

  private guarded(action: () => void): void {
    action();
  }
}
