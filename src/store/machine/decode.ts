import { InternalCommand, StoreRequest } from '../api/command_pb.ts';
import { WireError } from '../api/wire.ts';

// A one-entry cache, outside of any machine's state. A leader decodes a command again for the response right after executing
// it, and replicas in one process execute the same command one after another.
let lastCommand: Uint8Array | null = null;
let lastRequest: StoreRequest | null = null;

/** Decodes a command or a lease query. Returns null if the bytes are not a `StoreRequest`. */
export function decodeCommand(command: Uint8Array): StoreRequest | null {
  if (command === lastCommand) return lastRequest;
  lastCommand = null;
  try {
    lastRequest = StoreRequest.decode(command);
    lastCommand = command;
    return lastRequest;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}

/** Decodes a command that is not a `StoreRequest`. Returns null for malformed bytes. */
export function decodeInternalCommand(command: Uint8Array): InternalCommand | null {
  try {
    return InternalCommand.decode(command);
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
