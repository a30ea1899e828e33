/**
 * Stands in for the scheduler, the kubelet, the volume provisioner and DNS. It runs each pod's container from the
 * unpacked image in a network namespace of its own, with directories as volumes. It mounts over /etc/hosts, so it must
 * run in a private mount namespace.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { install } from '../../scripts/release/shared.ts';
import { VERSION } from '../../src/kernel/version.ts';
import { shellLine } from '../../src/runtimes/host/shell/words.ts';
import type { ApiServer } from '../etcd-users/api-server.ts';
import type { Machine, Network } from '../real-nodes/network.ts';
import { type Image, inSandbox, signalSandbox } from '../release/sandbox.ts';
import { Program } from '../support/program.ts';

/** The name by which pods must refer to the image. */
export const REPOSITORY = 'registry.example/coterie';
const NAMESPACE = '/api/v1/namespaces/default';
const SYNC_INTERVAL_MS = 400;
/** Delay before a container is restarted. A real kubelet waits for 10 seconds or more. */
const RESTART_DELAY_MS = 4_000;
/** The hosts file is overwritten at a fixed size, so that no lookup finds it empty. */
const HOSTS_FILE_BYTES = 2048;

interface RunningPod {
  readonly name: string;
  readonly subdomain: string | undefined;
  readonly machine: Machine;
  /** The latest container, or null before the first start. */
  program: Program | null;
  /** How the latest container ended, or null while it runs. */
  exit: { readonly code: number | null; readonly atMs: number } | null;
  startedAtMs: number;
  isReady: boolean;
  /** When the container was sent SIGTERM, or null. */
  terminatedAtMs: number | null;
}

export class Kubelet {
  /** Directory with a script for each pod, which runs its arguments in that pod's container. */
  readonly execDirectory: string;
  /** How long DNS still answers with a deleted pod's address. */
  dnsCacheMs = 0;
  /** Pods that were stopped while DNS still had another pod's old address. */
  readonly stoppedTooSoon: string[] = [];
  /** The deleted pods whose addresses DNS still has, by name. */
  readonly #cached = new Map<string, { readonly pod: RunningPod; readonly untilMs: number }>();
  readonly #api: ApiServer;
  readonly #network: Network;
  readonly #image: Image;
  readonly #directory: string;
  /** Running pods, by UID. */
  readonly #pods = new Map<string, RunningPod>();
  readonly #containers: { readonly pod: string; readonly program: Program }[] = [];

  constructor(api: ApiServer, network: Network, image: Image, directory: string) {
    this.#api = api;
    this.#network = network;
    this.#image = image;
    this.#directory = directory;
    this.execDirectory = join(directory, 'exec');
    mkdirSync(this.execDirectory);
    install(join(directory, 'hosts'), '');
    writeFileSync(join(image.root, 'etc/hosts'), '');
    this.#writeHosts();
    execFileSync('mount', ['--bind', join(directory, 'hosts'), '/etc/hosts']);
  }

  /** Combined stderr output of all containers so far. */
  get logs(): string {
    return this.#containers.map(({ pod, program }) => `--- ${pod}\n${program.complaints}`).join('');
  }

  /** Returns the directory of a volume claim. */
  async volume(claim: string): Promise<string> {
    const { metadata } = await this.#api.ok('GET', `${NAMESPACE}/persistentvolumeclaims/${claim}`);
    return join(this.#directory, metadata.uid);
  }

  /** Kills a pod's container, as a failure of its node does. */
  async crash(pod: string): Promise<void> {
    await this.#containers.findLast((container) => container.pod === pod)?.program.kill();
  }

  async run(): Promise<never> {
    for (;;) {
      const { items } = await this.#api.ok('GET', `${NAMESPACE}/pods`);
      await Promise.all(items.map((pod) => this.#sync(pod)));
      this.#writeHosts();
      await setTimeout(SYNC_INTERVAL_MS);
    }
  }

  async #sync(pod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const path = `${NAMESPACE}/pods/${name}`;
    const running = this.#pods.get(uid);
    if (deletionTimestamp !== undefined) return this.#terminate(path, pod, running);
    if (running === undefined) return this.#schedule(path, pod);
    const { program, exit } = running;
    if (exit !== null && pod.spec.restartPolicy === 'Never') {
      const phase = exit.code === 0 ? 'Succeeded' : 'Failed';
      if (pod.status.phase !== phase) await this.#api.ok('PATCH', `${path}/status`, { status: { phase } });
      return;
    }
    if (program === null || (exit !== null && Date.now() - exit.atMs > RESTART_DELAY_MS))
      return this.#start(pod, running);
    const delayMs = 1000 * (pod.spec.containers[0].readinessProbe?.initialDelaySeconds ?? 0);
    const isReady =
      exit === null &&
      Date.now() - running.startedAtMs >= delayMs &&
      (running.isReady || (await passesProbes(pod.spec.containers[0], running.machine)));
    if (isReady === running.isReady && pod.status.phase === 'Running') return;
    running.isReady = isReady;
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() };
    await this.#api.ok('PATCH', `${path}/status`, { status: { phase: 'Running', conditions: [ready] } });
  }

  /** Binds a pod once its claims exist. As in Kubernetes, every new pod has a new IP address. */
  async #schedule(path: string, { metadata: { name, uid }, spec }): Promise<void> {
    for (const { persistentVolumeClaim: claim } of spec.volumes) {
      if (claim === undefined) continue;
      const { status, body } = await this.#api.call('GET', `${NAMESPACE}/persistentvolumeclaims/${claim.claimName}`);
      if (status !== 200 || body.metadata.deletionTimestamp !== undefined) return;
    }
    const binding = { metadata: { name, uid }, target: { name: 'node' } };
    if ((await this.#api.call('POST', `${path}/binding`, binding)).status !== 201) return; // deleted meanwhile
    const state = { program: null, exit: null, startedAtMs: 0, isReady: false, terminatedAtMs: null };
    this.#pods.set(uid, { name, subdomain: spec.subdomain, machine: this.#network.addMachine(), ...state });
    this.#writeHosts();
  }

  async #terminate(path: string, { metadata }, running: RunningPod | undefined): Promise<void> {
    const { uid, deletionGracePeriodSeconds } = metadata;
    if (running?.program && running.exit === null) {
      if (running.terminatedAtMs === null) {
        if (this.#cached.size > 0) this.stoppedTooSoon.push(running.name);
        if (await signalSandbox(running.machine.namespace, 'SIGTERM')) running.terminatedAtMs = Date.now();
      } else if (Date.now() - running.terminatedAtMs > 1000 * deletionGracePeriodSeconds) await running.program.kill();
      return;
    }
    if (running !== undefined) this.#cached.set(running.name, { pod: running, untilMs: Date.now() + this.dnsCacheMs });
    this.#pods.delete(uid);
    this.#writeHosts();
    await this.#api.call('DELETE', `${path}?gracePeriodSeconds=0`);
  }

  async #start(pod, running: RunningPod): Promise<void> {
    const [container] = pod.spec.containers;
    assert.equal(container.command, undefined, "a container must use the image's entry point");
    assert.equal(container.image, `${REPOSITORY}:${VERSION}`);
    const env = await this.#environment(pod);
    const volumes: Record<string, string> = { '/etc/hosts': join(this.#directory, 'hosts') };
    for (const { name, mountPath } of container.volumeMounts) {
      mkdirSync(join(this.#image.root, mountPath), { recursive: true });
      volumes[mountPath] = await this.#mount(pod, name);
    }
    const { runAsUser, runAsGroup } = pod.spec.securityContext;
    const sandbox = {
      ...this.#image,
      network: running.machine.namespace,
      env: { ...this.#image.env, ...env },
      user: `${runAsUser}:${runAsGroup}`,
      isWritable: !container.securityContext.readOnlyRootFilesystem,
      volumes,
    };
    writeFileSync(join(this.execDirectory, running.name), `exec ${shellLine(inSandbox(sandbox, []).flat())} "$@"\n`);
    const args = container.args.map((word) => expand(word, env));
    const program = new Program(...inSandbox(sandbox, [...this.#image.entrypoint, ...args]));
    running.program = program;
    running.exit = null;
    running.startedAtMs = Date.now();
    running.isReady = false;
    this.#containers.push({ pod: running.name, program });
    void program.ended.then((code) => {
      running.exit = { code, atMs: Date.now() };
    });
  }

  async #environment({ metadata, spec }): Promise<Record<string, string>> {
    const [container] = spec.containers;
    const env: Record<string, string> = {};
    for (const { configMapRef } of container.envFrom ?? []) {
      const { status, body } = await this.#api.call('GET', `${NAMESPACE}/configmaps/${configMapRef.name}`);
      assert(status === 200 || configMapRef.optional, `the ConfigMap ${configMapRef.name} is missing`);
      Object.assign(env, body.data);
    }
    for (const { name, value, valueFrom: { fieldRef, secretKeyRef } = {} } of container.env) {
      if (fieldRef) env[name] = metadata[fieldRef.fieldPath.replace('metadata.', '')];
      else if (secretKeyRef) env[name] = (await this.#secret(secretKeyRef.name))[secretKeyRef.key];
      else env[name] = expand(value, env);
    }
    return env;
  }

  async #mount({ metadata, spec }, name: string): Promise<string> {
    const { persistentVolumeClaim: claim, secret } = spec.volumes.find((volume) => volume.name === name);
    const directory = claim ? await this.volume(claim.claimName) : join(this.#directory, metadata.uid, name);
    if (existsSync(directory)) return directory;
    // As in Kubernetes, a new volume belongs to root, and only `fsGroup` lets the container write to it.
    mkdirSync(directory, { recursive: true });
    chownSync(directory, 0, spec.securityContext.fsGroup);
    chmodSync(directory, 0o2775);
    const files = secret ? await this.#secret(secret.secretName) : {};
    for (const [file, content] of Object.entries(files)) install(join(directory, file), content);
    return directory;
  }

  async #secret(name: string): Promise<Record<string, string>> {
    const { data } = await this.#api.ok('GET', `${NAMESPACE}/secrets/${name}`);
    return Object.fromEntries(Object.keys(data).map((key) => [key, atob(data[key])]));
  }

  /** Writes the records of a headless service that publishes pods before they are ready, and of the clients' service. */
  #writeHosts(): void {
    for (const [name, { untilMs }] of this.#cached) if (untilMs <= Date.now()) this.#cached.delete(name);
    const pods = [...this.#pods.values()];
    const published = [
      ...this.#cached.values().map(({ pod }) => pod),
      ...pods.filter(({ name }) => !this.#cached.has(name)),
    ];
    const lines = published.flatMap(({ name, subdomain, machine: { host } }) =>
      subdomain ? [`${host} ${name}.${subdomain}.default.svc`, `${host} ${subdomain}.default.svc`] : [],
    );
    for (const { isReady, subdomain, machine } of pods)
      if (isReady && subdomain) lines.push(`${machine.host} ${subdomain}-client.default.svc`);
    const text = ['127.0.0.1 localhost', ...lines].join('\n').padEnd(HOSTS_FILE_BYTES, '\n');
    writeFileSync(join(this.#directory, 'hosts'), text, { flag: 'r+' });
  }
}

function expand(text: string, env: Readonly<Record<string, string>>): string {
  return text.replaceAll(/\$\((\w+)\)/g, (reference, name) => env[name] ?? reference);
}

async function passesProbes({ startupProbe, livenessProbe, readinessProbe, ports }, { host }: Machine) {
  for (const { httpGet, timeoutSeconds } of [startupProbe, livenessProbe, readinessProbe].filter(Boolean)) {
    const { containerPort } = ports.find(({ name }) => name === httpGet.port);
    const signal = AbortSignal.timeout(1000 * timeoutSeconds);
    const response = await fetch(`http://${host}:${containerPort}${httpGet.path}`, { signal }).catch(() => null);
    if (!response?.ok) return false;
  }
  return true;
}
