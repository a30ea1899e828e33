import { Replica } from '../../src/exports/protocols.ts';

type Roles = Pick<
  Replica,
  'acceptor' | 'learner' | 'catchUp' | 'election' | 'leader' | 'reader' | 'reconfiguration' | 'quiescence'
>;

/** Returns a replica class in which some roles are replaced by subclasses, which break a rule on purpose. */
export function replicaWith(
  roles: { readonly [R in keyof Roles]?: { readonly prototype: Roles[R] } },
  Base: typeof Replica = Replica,
): typeof Replica {
  return class extends Base {
    constructor(...options: ConstructorParameters<typeof Replica>) {
      super(...options);
      for (const [name, role] of Object.entries(roles)) {
        Object.setPrototypeOf(this[name as keyof Roles], role.prototype);
      }
    }
  };
}
