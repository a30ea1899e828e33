const GATE_BYTES = 8;
const INSIDE = 1;

const gates: Int32Array[] = [];

/**
 * Captures the exit gates that this thread creates from now on, recognized by their buffer size. Returns a function
 * that stops capturing.
 */
export function watchGates(): () => void {
  const original = SharedArrayBuffer;
  globalThis.SharedArrayBuffer = new Proxy(original, {
    construct(_, [bytes]) {
      const memory = new original(bytes);
      if (bytes === GATE_BYTES) gates.push(new Int32Array(memory));
      return memory;
    },
  });
  return () => {
    globalThis.SharedArrayBuffer = original;
  };
}

export function isAnyThreadInside(): boolean {
  return gates.some((gate) => Atomics.load(gate, INSIDE) > 0);
}
