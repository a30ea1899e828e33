type Class<Instance> = { readonly prototype: Instance };

/**
 * Lets one exported class stand for two implementations. `facade` extends the current one, and its constructor builds
 * an instance of `old` when it gets the old options. Each method of the facade then calls the implementation that built
 * the instance, so a subclass can override the methods of either and call `super`.
 */
export function forwardMethods<Instance extends object>(
  facade: Class<Instance>,
  old: Class<object>,
  isOld: (instance: Instance) => boolean,
): void {
  const current: object = Object.getPrototypeOf(facade.prototype);
  for (const name of new Set([current, old.prototype].flatMap(Object.getOwnPropertyNames))) {
    if (name === 'constructor') continue;
    const isAccessor = [current, old.prototype].some((each) => Object.getOwnPropertyDescriptor(each, name)?.get);
    function get(this: Instance) {
      return Reflect.get(isOld(this) ? old.prototype : current, name, this);
    }
    function value(this: Instance, ...parameters: unknown[]): unknown {
      return Reflect.apply(get.call(this), this, parameters);
    }
    Object.defineProperty(facade.prototype, name, {
      configurable: true,
      ...(isAccessor ? { get } : { value, writable: true }),
    });
  }
}

/** Builds an instance of `target`, a facade or a subclass of one, with the constructor and the fields of `old`. */
export function construct<Parameters extends unknown[], Instance>(
  old: new (...parameters: Parameters) => object,
  parameters: Parameters,
  target: abstract new (...parameters: never) => Instance,
): Instance {
  return Reflect.construct(old, parameters, target) as Instance;
}
