/** Finds the properties that stop seeing a node when a program replaces it, because they look for its former class. */
import type { Address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { type ProcessClass, World } from '../../kernel/spec.ts';
import { ExternalProcess } from './external-process.ts';

type Property = (world: never, after: never) => unknown;
type Properties = Readonly<Record<string, Property>>;

/** The properties of a specification, or of the checker's options. */
export type Specification = { readonly [Kind in (typeof KINDS)[number]]?: Properties | undefined };

const KINDS = ['invariants', 'steps', 'goals', 'eventually', 'outcomes'] as const;

export interface Visibility {
  readonly properties: number;
  /** The properties that see no process any more. */
  readonly blind: readonly string[];
}

/**
 * Evaluates each property once, and observes which classes it asks for, and whether it reads external state or the history.
 * @param processes  a new process for each address, after the replacement. They are modified
 * @param replaced  the processes that were replaced
 */
export function visibilityOf(
  spec: Specification,
  processes: ReadonlyMap<Address, AnyProcess>,
  replaced: readonly AnyProcess[],
): Visibility {
  const properties = KINDS.flatMap((kind) => Object.entries(spec[kind] ?? {}));
  const external = [...processes.values()].filter((process) => process instanceof ExternalProcess);
  const blind = properties.filter(([, property]) => {
    const world = new ObservingWorld(processes);
    for (const process of external) Object.defineProperty(process, 'state', { get: () => world.observe() });
    try {
      Reflect.apply(property, undefined, [world, world]);
    } catch {
      // The processes have not started, and this world has no history. The classes asked for so far still count.
    }
    const isAskedFor = (process: AnyProcess): boolean => world.classes.some((kind) => process instanceof kind);
    if (world.isObserved || processes.values().some(isAskedFor)) return false;
    return replaced.some(isAskedFor) || external.length === processes.size;
  });
  return { properties: properties.length, blind: blind.map(([name]) => name) };
}

class ObservingWorld extends World {
  readonly classes: ProcessClass<AnyProcess>[] = [];
  /** Whether the property read something that an external node determines. */
  isObserved = false;
  readonly #processes: ReadonlyMap<Address, AnyProcess>;

  constructor(processes: ReadonlyMap<Address, AnyProcess>) {
    super();
    this.#processes = processes;
  }

  get history(): null {
    return this.observe();
  }

  observe(): null {
    this.isObserved = true;
    return null;
  }

  processes(): Iterable<readonly [Address, AnyProcess]> {
    return this.#processes;
  }

  process(at: Address): AnyProcess | undefined {
    return this.#processes.get(at);
  }

  override all<P extends AnyProcess>(kind: ProcessClass<P>): (readonly [Address, P])[] {
    this.classes.push(kind);
    return super.all(kind);
  }
}
