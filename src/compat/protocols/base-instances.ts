/**
 * Makes `instanceof facade` true for every instance of the class that `facade` extends. The store builds its processes
 * from the current classes, while users see only the facades, as in `simulation.all(Replica)`. A user's subclass of
 * `facade` keeps the ordinary check.
 */
export function includeBaseInstances(facade: { readonly prototype: object }): void {
  const base: object = Object.getPrototypeOf(facade);
  Object.defineProperty(facade, Symbol.hasInstance, {
    configurable: true,
    writable: true,
    value(this: object, instance: unknown): boolean {
      return Function.prototype[Symbol.hasInstance].call(this === facade ? base : this, instance);
    },
  });
}
