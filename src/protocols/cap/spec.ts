import type { Spec, World } from '../../kernel/spec.ts';
import { register } from '../../lab/histories/models.ts';
import type { Checked } from '../entry.ts';
import { checkHistory } from '../history-spec.ts';
import { Client, Copy, type Message } from './cap.ts';

/** Consistency: a read returns the last acknowledged write or a later one. */
export function fresh(world: World): string | null {
  const client = world.all(Client)[0]?.[1];
  if (client === undefined || client.read === null || client.read >= client.written) return null;
  return `${client.written} was written, and then ${client.read} is read`;
}

const isDone = ({ written, writes, read }: Client): boolean => written === writes && read !== null;

export const spec: Spec = {
  invariants: {
    fresh,
    acknowledgedIsReplicated: (world) => {
      const written = world.all(Client)[0]?.[1].written ?? 0;
      const behind = world.all(Copy).find(([, { value }]) => value < written);
      return behind === undefined ? null : `${written} was written, but ${behind[0]} has ${behind[1].value}`;
    },
    onlyRequestedWrites: (world) => {
      const client = world.all(Client)[0]?.[1];
      return client !== undefined && client.written > client.writes ? `${client.written} was written` : null;
    },
  },
  steps: {
    /** A delayed acknowledgement must not send the client back to an earlier write. */
    writesOnlyAdvance: (before, after) => {
      const [was, now] = [before, after].map((world) => world.all(Client)[0]?.[1].written);
      return was !== undefined && now !== undefined && now < was ? `the client goes from ${was} to ${now}` : null;
    },
  },
  goals: {
    isRead: (world) => world.all(Client).some(([, { read }]) => read !== null && read > 0),
    completesAfterTimeout: (world) => world.all(Client).some(([, client]) => client.hasTimedOut && isDone(client)),
  },
  eventually: { availableOnceHealed: (world) => world.all(Client).some(([, client]) => isDone(client)) },
};

type Request = Extract<Message, { type: 'read' | 'write' }>;

/** Atomicity of the client's history. The register's initial value, 0, is the model's null. */
export const atomicHistory: Checked = checkHistory<unknown, Message, Request>(spec, register, {
  inputOf(request) {
    return request.type === 'read' || request.type === 'write' ? request : null;
  },
  resultOf(reply, input) {
    if (input.type === 'write')
      return reply.type === 'written' && reply.value === input.value ? { output: undefined } : null;
    return reply.type === 'value' && reply.after === input.after ? { output: reply.value || null } : null;
  },
});
