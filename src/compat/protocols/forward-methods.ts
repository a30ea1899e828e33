type Class<Instance> = { readonly prototype: Instance };

/**
 * Lets one exported class, `facade`, support both the current and the deprecated constructor options. `facade` extends
 * the current implementation, but given deprecated options its constructor initializes the instance with the class
 * `old`.
 *
 * This function makes each method of `facade` dispatch to whichever implementation initialized the instance. A user's
 * subclass can therefore override the methods of either implementation and call `super`.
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

/**
 * Runs the constructor of the deprecated class `old`, but gives the new object the prototype of `target`. `target` is a
 * class that was passed to `forwardMethods` as `facade`, or a subclass of such a class.
 */
export function construct<Parameters extends unknown[], Instance>(
  old: new (...parameters: Parameters) => object,
  parameters: Parameters,
  target: abstract new (...parameters: never) => Instance,
): Instance {
  return Reflect.construct(old, parameters, target) as Instance;
}
