/** Returns the properties for a copy of an emitter that shares none of its listeners. */
export function propertiesWithoutListeners(emitter: object): PropertyDescriptorMap {
  const { _events, _eventsCount, ...others } = Object.getOwnPropertyDescriptors(emitter);
  return others;
}
