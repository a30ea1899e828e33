import type { Address } from '../../kernel/address.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import type { Invariant, Spec, World } from '../../kernel/spec.ts';
import { Client } from './client.ts';
import { BusyPrimary, Liar } from './liar.ts';
import type { PrePrepare, Request, Signed } from './messages.ts';
import { Replica } from './pbft.ts';

// Digests, signatures and the choice of primary are defined again here, so that a bug in the protocol's is caught.
const NULL_DIGEST = 'null';

function digestOf(request: Request | null): string {
  return request === null ? NULL_DIGEST : `${request.client} ${request.number} ${request.text}`;
}

function correct(world: World): (readonly [Address, Replica])[] {
  return world.all(Replica).filter(([, replica]) => !(replica instanceof Liar || replica instanceof BusyPrimary));
}

function anyCorrect(condition: (replica: Replica) => boolean): (world: World) => boolean {
  return (world) => correct(world).some(([, replica]) => condition(replica));
}

function eachCorrect(flawOf: (replica: Replica) => string | null): Invariant {
  return (world) => {
    for (const [at, replica] of correct(world)) {
      const flaw = flawOf(replica);
      if (flaw !== null) return `${at} ${flaw}`;
    }
    return null;
  };
}

function committedIn(world: World): PrePrepare[] {
  return correct(world).flatMap(([, { committed }]) => [...committed.values()]);
}

function conflict(a: PrePrepare, b: PrePrepare): boolean {
  return a.sequence === b.sequence && a.request !== b.request && digestOf(a.request) !== digestOf(b.request);
}

/** Messages that have passed `isSigned`. Messages are immutable, so the result cannot change. */
const signedMessages = new WeakSet<Signed>();

function isSigned(message: Signed): boolean {
  if (signedMessages.has(message)) return true;
  const { from, signature, ...body } = message;
  if (signature === hashHex([from, body])) signedMessages.add(message);
  return signedMessages.has(message);
}

export function answered(world: World): boolean {
  const clients = world.all(Client);
  return clients.length > 0 && clients.every(([, { results, texts }]) => results.length === texts.length);
}

export const spec: Spec = {
  invariants: {
    /** Correct replicas never prepare different requests with the same view and sequence number (section 4.2). */
    onePrepared: (world) => {
      const all = correct(world).flatMap(([, { prepared }]) => [...prepared.values()].map((each) => each.prePrepare));
      for (const one of all) {
        const other = all.find((each) => each.view === one.view && conflict(one, each));
        if (other === undefined) continue;
        return `'${digestOf(one.request)}' and '${digestOf(other.request)}' are both prepared with sequence number ${one.sequence} in view ${one.view}`;
      }
      return null;
    },
    /** A correct replica sends a commit only when it can prove in a view change that the request was prepared. */
    commitsFollowPrepares: (world) => {
      const replicas = new Map(correct(world));
      for (const { votes } of replicas.values()) {
        for (const vote of votes.values()) {
          const sender = replicas.get(vote.from);
          if (vote.type !== 'commit' || sender === undefined || vote.sequence <= sender.lowWatermark) continue;
          if ((sender.prepared.get(vote.sequence)?.prePrepare.view ?? -1) >= vote.view) continue;
          return `${vote.from} sent a commit for sequence number ${vote.sequence} in view ${vote.view} without a certificate`;
        }
      }
      return null;
    },
    /** A committed request keeps its sequence number in all later views (section 4.5.1). */
    commitsSurviveViewChanges: (world) => {
      const committed = committedIn(world);
      for (const [at, { log }] of correct(world)) {
        for (const accepted of log.values()) {
          const lost = committed.find((each) => each.view < accepted.view && conflict(each, accepted));
          if (lost === undefined) continue;
          return `'${digestOf(lost.request)}' was committed with sequence number ${lost.sequence}, but ${at} accepts '${digestOf(accepted.request)}' in view ${accepted.view}`;
        }
      }
      return null;
    },
    /** Correct replicas execute the same requests in the same order. */
    oneOrder: (world) => {
      const [longest, ...others] = correct(world).sort(([, a], [, b]) => b.executed.length - a.executed.length);
      for (const [at, { executed }] of others) {
        const index = executed.findIndex((digest, each) => longest?.[1].executed[each] !== digest);
        if (index === -1) continue;
        return `at sequence number ${index + 1}, ${at} executes '${executed[index]}' and ${longest?.[0]} '${longest?.[1].executed[index]}'`;
      }
      return null;
    },
    executedAtMostOnce: eachCorrect(({ executed }) => {
      const twice = executed.find((digest, index) => digest !== NULL_DIGEST && executed.indexOf(digest) < index);
      return twice === undefined ? null : `executes '${twice}' twice`;
    }),
    /** Validity: a replica accepts a request in the name of a correct client only if that client made it. */
    requestsAreGenuine: (world) => {
      for (const [client, { texts }] of world.all(Client)) {
        const genuine = texts.map((text, index) => digestOf({ client, number: index + 1, text }));
        const accepted = correct(world).flatMap(([, { executed, waiting }]) => [...executed, ...waiting.keys()]);
        const forged = accepted.find((digest) => digest.startsWith(`${client} `) && !genuine.includes(digest));
        if (forged !== undefined) return `'${forged}' is accepted, but ${client} never asked for it`;
      }
      return null;
    },
    /** Linearizability: an accepted result ends with the client's request, and agrees with every correct replica. */
    resultsAreCorrect: (world) => {
      const histories = correct(world).map(([, { executed }]) => executed.join(', '));
      for (const [client, { results, texts }] of world.all(Client)) {
        const wrong = results.find(
          (result, index) =>
            !result.endsWith(`${client} ${index + 1} ${texts[index]}`) ||
            histories.some((history) => !history.startsWith(result) && !result.startsWith(history)),
        );
        if (wrong !== undefined) return `${client} accepts the result '${wrong}', which no correct replica computes`;
      }
      return null;
    },
    /** The watermarks bound the log, whatever sequence numbers a faulty replica picks (section 4.3). */
    logIsBounded: eachCorrect(({ log, votes, lowWatermark, checkpointPeriod }) => {
      const outside = [...log.values(), ...votes.values()].find(
        ({ sequence }) =>
          !Number.isInteger(sequence) || sequence <= lowWatermark || sequence > lowWatermark + 2 * checkpointPeriod,
      );
      return outside === undefined
        ? null
        : `logs sequence number ${outside.sequence} with low watermark ${lowWatermark}`;
    }),
    /** Waiting for a request that is null or already executed would cause view changes without end. */
    waitsOnlyForPendingRequests: eachCorrect(({ waiting, executed }) => {
      const needless = [...waiting.keys()].find((digest) => digest === NULL_DIGEST || executed.includes(digest));
      return needless === undefined ? null : `waits for '${needless}'`;
    }),
    /** A replica accepts pre-prepares only from the primary of a view that it is active in. */
    logBelongsToView: eachCorrect(({ log, view, isChanging, replicas }) => {
      const foreign = [...log.values()].find(
        (each) => isChanging || each.view !== view || each.from !== replicas[view % replicas.length],
      );
      return foreign === undefined
        ? null
        : `accepts a pre-prepare of ${foreign.from} for view ${foreign.view} in view ${view}`;
    }),
    /** A replica counts a message only if the replica that it names has signed it. */
    countsOnlySignedMessages: eachCorrect(({ log, votes, changes }) => {
      const forged = [...log.values(), ...votes.values(), ...changes.values()].find((each) => !isSigned(each));
      return forged === undefined ? null : `counts a ${forged.type} that ${forged.from} did not sign`;
    }),
    /** Certificates, stable checkpoints and new views rest on a quorum of distinct replicas. */
    proofsHaveQuorums: eachCorrect(({ prepared, stable, viewMessage, quorum }) => {
      const proofs = [
        ...[...prepared.values()].map(({ prePrepare, prepares }) => [prePrepare, ...prepares]),
        ...(stable.state.length > 0 ? [stable.proof] : []),
        ...(viewMessage?.type === 'new-view' ? [viewMessage.viewChanges] : []),
      ];
      const weak = proofs.find((proof) => new Set(proof.map(({ from }) => from)).size < quorum);
      return weak === undefined
        ? null
        : `relies on a proof that is signed by only ${weak.map(({ from }) => from).join(', ')}`;
    }),
    /** A new view proposes the request that was prepared in the highest view (section 4.4). */
    newViewKeepsLatestPrepared: eachCorrect(({ viewMessage }) => {
      if (viewMessage?.type !== 'new-view') return null;
      const prepared = viewMessage.viewChanges.flatMap(({ certificates }) =>
        certificates.map((each) => each.prePrepare),
      );
      const wrong = viewMessage.prePrepares.find((proposal) => {
        const [latest] = prepared
          .filter(({ sequence }) => sequence === proposal.sequence)
          .sort((a, b) => b.view - a.view);
        return latest !== undefined && conflict(latest, proposal);
      });
      return wrong === undefined
        ? null
        : `enters view ${wrong.view} with another request at sequence number ${wrong.sequence}`;
    }),
  },
  steps: {
    /** Fairness: while a replica's oldest request waits, nothing that the primary does postpones the view change. */
    timeoutIsNotPostponed: (before, after) => {
      for (const [at, { waiting, view, isChanging, timers }] of correct(before)) {
        const [oldest] = waiting.keys();
        const next = after.process(at);
        if (oldest === undefined || isChanging || !(next instanceof Replica)) continue;
        if (next.view !== view || !next.waiting.has(oldest)) continue;
        if (next.timers.get('impatient') !== timers.get('impatient'))
          return `${at} restarts its view-change timer, although '${oldest}' still waits`;
      }
      return null;
    },
  },
  goals: {
    prepared: anyCorrect(({ prepared }) => prepared.size > 0),
    executedInFirstView: anyCorrect(({ view, executed }) => view === 0 && executed.length > 0),
    executedAfterViewChange: anyCorrect(({ committed, executed }) => (committed.get(executed.length)?.view ?? 0) > 0),
    committedInTwoViews: (world) => {
      const committed = committedIn(world);
      return committed.some((one) =>
        committed.some((other) => other.sequence === one.sequence && other.view > one.view),
      );
    },
    checkpointIsStable: anyCorrect(({ lowWatermark }) => lowWatermark > 0),
    resultIsAccepted: (world) => world.all(Client).some(([, { results }]) => results.length > 0),
  },
};
