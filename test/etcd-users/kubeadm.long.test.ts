/**
 * Runs the static pods that kubeadm writes for etcd. Only the command and the addresses are changed: each node gets a
 * loopback address and free ports.
 */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { parse, stringify } from 'yaml';
import { coterie, execute } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { Program } from '../support/program.ts';
import { skipWithout, tool } from '../support/tools.ts';
import { until } from '../support/until.ts';

/**
 * An address for kubeadm, which refuses to advertise a loopback address. It is reserved for documentation, and is never
 * dialed.
 */
const PLACEHOLDER = '192.0.2.1';

describe("kubeadm's static pods", { skip: skipWithout('kubeadm', 'etcdctl') }, () => {
  const root = mkdtempSync(join(tmpdir(), 'coterie-kubeadm-'));
  const running = new Map();
  let nodes = [];

  before(async () => {
    const ports = await freePorts(12);
    nodes = [1, 2, 3, 4].map((number) => {
      const [client, peer, metrics] = ports.splice(0, 3);
      const [name, host] = [`node${number}`, `127.0.0.${number + 1}`];
      const urls = { clientUrl: `https://${host}:${client}`, peerUrl: `https://${host}:${peer}` };
      return { name, host, ports: { 2379: client, 2380: peer, 2381: metrics }, home: join(root, name), ...urls };
    });
  });

  after(async () => {
    await Program.killAll();
    rmSync(root, { recursive: true });
  });

  /** Runs kubeadm to write a node's certificates and manifest, and returns the manifest's container. */
  async function generate({ name, host, ports, home }, extraArgs) {
    const pki = join(home, 'pki');
    mkdirSync(join(pki, 'etcd'), { recursive: true });
    const apiVersion = 'kubeadm.k8s.io/v1beta4';
    const local = {
      dataDir: join(home, 'data'),
      serverCertSANs: [host],
      peerCertSANs: [host],
      extraArgs: Object.entries(extraArgs).map(([flag, value]) => ({ name: flag, value })),
    };
    const documents = [
      {
        apiVersion,
        kind: 'InitConfiguration',
        localAPIEndpoint: { advertiseAddress: PLACEHOLDER },
        nodeRegistration: { name, criSocket: `unix://${home}/unused.sock` },
      },
      { apiVersion, kind: 'ClusterConfiguration', kubernetesVersion: 'v1.34.0', certificatesDir: pki, etcd: { local } },
    ];
    const config = join(home, 'kubeadm.yaml');
    writeFileSync(config, documents.map((document) => stringify(document)).join('---\n'));
    const kubeadm = async (...words) => {
      const env = { KUBEADM_INIT_DRYRUN_DIR: home };
      const { code, stderr } = await execute(tool('kubeadm'), ['init', 'phase', ...words, '--config', config], { env });
      assert.equal(code, 0, stderr);
    };
    if (home === nodes[0].home) await kubeadm('certs', 'etcd-ca');
    else for (const file of ['ca.crt', 'ca.key']) cpSync(certificate(file), join(pki, 'etcd', file));
    for (const kind of ['etcd-server', 'etcd-peer', 'apiserver-etcd-client']) await kubeadm('certs', kind);
    await kubeadm('etcd', 'local', '--dry-run');
    const manifest = readFileSync(join(home, 'etcd.yaml'), 'utf8')
      .replaceAll(PLACEHOLDER, host)
      .replaceAll(/(?<=:|Port: )(2379|238[01])\b/g, (port) => ports[port]);
    return parse(manifest).spec.containers[0];
  }

  const certificate = (file) => join(nodes[0].home, 'pki', 'etcd', file);

  function start(node, ...moreFlags) {
    const [command, ...flags] = node.container.command;
    assert.equal(command, 'etcd');
    const program = new Program(process.execPath, [MAIN, 'etcd', ...flags, ...moreFlags]);
    running.set(node, program);
    return program;
  }

  /** Waits until one of the manifest's probes passes. */
  function passes(node, probe) {
    const { host, path, port, scheme } = node.container[probe].httpGet;
    const { containerPort } = node.container.ports.find(({ name }) => name === port);
    const url = `${scheme}://${host}:${containerPort}${path}`;
    const isOk = async () => ((await fetch(url).catch(() => null))?.status === 200 ? true : undefined);
    return running.get(node).during(until(isOk, () => `${url} never passed`));
  }

  async function ready(...some) {
    for (const node of some)
      for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe']) await passes(node, probe);
  }

  /** Runs etcdctl with the API server's client certificate, retrying while the cluster is busy. */
  function etcdctl(endpoint, ...words) {
    const client = join(nodes[0].home, 'pki', 'apiserver-etcd-client');
    const tls = ['--cacert', certificate('ca.crt'), '--cert', `${client}.crt`, '--key', `${client}.key`];
    const flags = ['--endpoints', endpoint, ...tls, '--dial-timeout=60s', '--command-timeout=60s'];
    let last = '';
    return until(
      async () => {
        const { code, stdout, stderr } = await execute(tool('etcdctl'), [...flags, ...words]);
        last = stderr;
        if (code === 0) return stdout;
        assert.match(stderr, /in sync with leader|unhealthy cluster|no leader|timed out|not enough started/);
      },
      () => `etcdctl ${words.join(' ')} kept failing: ${last}`,
    );
  }

  /** Returns the columns of `member list` by peer URL. */
  async function members(node = nodes[0]) {
    const rows = (await etcdctl(node.clientUrl, 'member', 'list')).trim().split('\n');
    const columns = rows.map((row) => row.split(', '));
    return new Map(
      columns.map(([id, status, name, peer, client, isLearner]) => [peer, { id, status, name, client, isLearner }]),
    );
  }

  const startedAs = (node, isLearner = 'false') =>
    until(
      async () => {
        const { id, ...row } = (await members()).get(node.peerUrl);
        const expected = { status: 'started', name: node.name, client: node.clientUrl, isLearner };
        return JSON.stringify(row) === JSON.stringify(expected) ? id : undefined;
      },
      () => `${node.name} is not listed as started`,
    );

  /** Adds a member as `kubeadm join` does, and returns its id and the flags that etcdctl prints for it. */
  async function add(node, ...flags) {
    const printed = await etcdctl(
      nodes[0].clientUrl,
      'member',
      'add',
      node.name,
      '--peer-urls',
      node.peerUrl,
      ...flags,
    );
    const variables = Object.fromEntries([...printed.matchAll(/^ETCD_(\w+)="(.*)"$/gm)].map((match) => match.slice(1)));
    assert.equal(variables.INITIAL_ADVERTISE_PEER_URLS, node.peerUrl);
    const { id, status, name, client } = (await members()).get(node.peerUrl);
    assert.deepEqual({ status, name, client }, { status: 'unstarted', name: '', client: '' });
    return {
      id,
      flags: { 'initial-cluster': variables.INITIAL_CLUSTER, 'initial-cluster-state': variables.INITIAL_CLUSTER_STATE },
    };
  }

  const initialCluster = (some) => some.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  const valueAt = (node) => etcdctl(node.clientUrl, 'get', '/registry/key', '--print-value-only');

  it("kubeadm's static pods form a cluster of three that passes its probes", async () => {
    const three = nodes.slice(0, 3);
    for (const node of three) node.container = await generate(node, { 'initial-cluster': initialCluster(three) });
    for (const node of three) start(node);
    await ready(...three);
    for (const node of three) await startedAs(node);
    await etcdctl(`https://127.0.0.1:${nodes[0].ports[2379]}`, 'put', '/registry/key', 'one');
    assert.equal(await valueAt(nodes[2]), 'one\n');
    const metrics = `http://127.0.0.1:${nodes[0].ports[2381]}`;
    assert.match(await (await fetch(`${metrics}/metrics`)).text(), /^etcd_server_has_leader /m);
    assert.equal((await fetch(`${metrics}/v3/kv/range`, { method: 'POST', body: '{"key":"AA=="}' })).ok, false);
    const anonymous = await coterie([
      'get',
      '/registry/key',
      '--endpoints',
      nodes[0].clientUrl,
      '--ca',
      certificate('ca.crt'),
    ]);
    assert.match(anonymous.stderr, /requires a client certificate/);
  });

  it('a fourth static pod joins, first as a learner', async () => {
    const [, , , fourth] = nodes;
    const { id, flags } = await add(fourth, '--learner');
    assert.deepEqual(flags['initial-cluster'].split(',').sort(), initialCluster(nodes).split(','));
    fourth.container = await generate(fourth, flags);
    start(fourth);
    await passes(fourth, 'livenessProbe');
    assert.equal(await startedAs(fourth, 'true'), id);
    await etcdctl(nodes[0].clientUrl, 'member', 'promote', id);
    await ready(fourth);
    assert.equal(await valueAt(fourth), 'one\n');
  });

  it('static pods restart from their data, whatever their initial-cluster flags say', async () => {
    for (const node of nodes) assert.equal(await running.get(node).end('SIGTERM'), 0);
    const [first, ...others] = nodes;
    const ignored = `https://127.0.0.1:${(await freePorts(1))[0]}`;
    start(first, `--initial-cluster=${first.name}=${ignored}`, `--initial-advertise-peer-urls=${ignored}`);
    for (const node of others) start(node);
    await ready(...nodes);
    await until(
      () => running.get(first).complaints.includes('ready to serve') || undefined,
      () => 'node1 is not ready',
    );
    for (const node of nodes) await startedAs(node);
    assert.equal(await valueAt(first), 'one\n');
  });

  it('a static pod stops when its member is removed, and can rejoin under the same name', async () => {
    const [, second] = nodes;
    const oldId = await startedAs(second);
    await etcdctl(nodes[0].clientUrl, 'member', 'remove', oldId);
    assert.equal(await running.get(second).ended, 1);
    assert.match(running.get(second).complaints, /removed from its cluster.*etcdctl member add/);
    rmSync(join(second.home, 'data'), { recursive: true });
    const { id, flags } = await add(second);
    start(second, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`));
    await ready(second);
    assert.equal(await startedAs(second), id);
    assert.notEqual(id, oldId);
    assert.equal(await valueAt(second), 'one\n');
  });
});
