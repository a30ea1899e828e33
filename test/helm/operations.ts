/**
 * Runs the commands of docs/operations/helm.md against a real Kubernetes control plane, with `Kubelet` in place of the
 * nodes. test/release/release.long.test.ts starts it in private network, mount and process namespaces, so the kernel
 * cleans up everything that it leaves behind.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect } from '../../src/exports/coterie.ts';
import { VERSION } from '../../src/kernel/version.ts';
import { ApiServer } from '../etcd-users/api-server.ts';
import { Network } from '../real-nodes/network.ts';
import { unpackImage } from '../release/sandbox.ts';
import { type CommandResult, execute } from '../support/command.ts';
import { blocksOf } from '../support/page.ts';
import { ROOT } from '../support/paths.ts';
import { Program } from '../support/program.ts';
import { Etcd } from '../support/servers/etcd.ts';
import { tool } from '../support/tools.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { Kubelet, REPOSITORY } from './kubelet.ts';

const SECTIONS = readFileSync(join(ROOT, 'docs/operations/helm.md'), 'utf8').split(/^## /m);
const CONTROLLERS = 'statefulset,job,garbagecollector,pvc-protection,serviceaccount';
const DNS_CACHE_SECONDS = 8;
const PASSWORD = 'root-password';

const [directory, chart, imageFile] = process.argv.slice(2);
process.env['TMPDIR'] = directory;
const image = await unpackImage(imageFile, mkdtempSync(join(directory, 'image-')));
const network = new Network();
const api = await ApiServer.create([(await Etcd.start()).address], '--enable-priority-and-fairness=false');
await api.start();
const kubeconfig = await api.writeKubeconfig();
const controllers = new Program(tool('kube-controller-manager'), [
  `--kubeconfig=${kubeconfig}`,
  `--controllers=${CONTROLLERS}`,
  ...['--leader-elect=false', '--secure-port=0'],
  '--feature-gates=WatchListClient=false', // etcd 3.4 cannot serve it, and each fallback logs an error
]);
const kubelet = new Kubelet(api, network, image, directory);

/**
 * Runs a script as an operator would. `kubectl exec POD -- COMMAND` goes to the stand-in for the kubelet. It repeats
 * `coterie status`, which fails while a member lags.
 */
function shell(script: string, variables: Readonly<Record<string, string>> = {}): Promise<CommandResult> {
  const functions = `
    kubectl() {
      if [ "$1" != exec ]; then command kubectl "$@"; return; fi
      until sh "$PODS/$2" "\${@:4}"; do [ "\${*:4}" = 'coterie status' ] || return 1; sleep 1; done
    }`;
  const programs = [join(image.root, 'opt/coterie/bin'), dirname(tool('helm')), dirname(tool('kubectl'))];
  const env = {
    PATH: [...programs, process.env['PATH']].join(':'),
    ...{ HOME: directory, KUBECONFIG: kubeconfig, PODS: kubelet.execDirectory, ROOT, CHART: chart, ...variables },
  };
  return execute('bash', ['-euo', 'pipefail', '-c', `${functions}\n${script}`], { env, cwd: directory });
}

async function succeed(script: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
  const { code, stdout, stderr } = await shell(script, variables);
  assert.equal(code, 0, `${script}\n${stdout}${stderr}`);
  return stdout;
}

/** Runs the commands in a section of the page. */
function follow(heading: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
  console.error(`${new Date().toISOString().slice(11, 19)}  ${heading}`);
  const section = SECTIONS.find((text) => text.startsWith(`${heading}\n`)) ?? assert.fail(heading);
  const blocks = blocksOf(section).map(({ text }) => text);
  return succeed(blocks.join(''), variables);
}

function connectAsRoot(endpoint = 'coterie-client.default.svc:2379') {
  const [ca, cert, key] = ['ca.pem', 'app.pem', 'app.key'].map((file) => join(directory, 'certs', file));
  return connect(endpoint, { ca, cert, key, user: 'root', password: PASSWORD, timeoutMs: PATIENCE_MS });
}

/** Waits until the cluster is healthy with exactly these voters, and checks that the last of them serves the first write. */
async function expectVoters(...expected: string[]): Promise<void> {
  await using store = connectAsRoot(`coterie-${expected.length - 1}.coterie.default.svc:2379`);
  let found = '';
  await until(
    async () => {
      const { members } = await store.status();
      found = String(members.map(({ name, learner }) => (learner ? `${name} (learner)` : name)).sort());
      return found === String(expected) || undefined;
    },
    () => `the members are ${found}, not ${expected}`,
  );
  await succeed('kubectl exec coterie-0 -- coterie status');
  assert.equal((await store.get('first'))?.valueText, 'kept');
}

/** Defines a resource of the Prometheus Operator, without its schema. */
async function defineOperatorResource(kind: string): Promise<void> {
  const plural = `${kind.toLowerCase()}s`;
  await api.ok('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: `${plural}.monitoring.coreos.com` },
    spec: {
      group: 'monitoring.coreos.com',
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [
        {
          ...{ name: 'v1', served: true, storage: true },
          schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
        },
      ],
    },
  });
}

/** Applies manifests without running their pods, in a namespace that the stand-in for the kubelet ignores. */
async function applyManifests(): Promise<void> {
  for (const kind of ['ServiceMonitor', 'PrometheusRule']) await defineOperatorResource(kind);
  const applied = await succeed(`
    kubectl create namespace other
    kubectl apply --namespace other -f "$ROOT/test/helm/kubernetes-0.3.yaml"
    kubectl apply --namespace other -f "$ROOT/deploy/kubernetes.yaml"
    kubectl wait --for=condition=established crd --all --timeout=10m
    helm template store "$CHART" --values "$ROOT/test/helm/all-values.yaml" | kubectl apply --namespace other --dry-run=server -f -`);
  assert.match(applied, /statefulset.apps\/coterie configured/);
  assert.match(applied, /servicemonitor.monitoring.coreos.com\/store created/);
  assert.match(applied, /prometheusrule.monitoring.coreos.com\/store created/);
}

async function scale(): Promise<void> {
  // This also restarts the replaced member, whose name now differs from its pod's.
  await follow('Scale up');
  await expectVoters('coterie-0', 'coterie-1.2', 'coterie-2', 'coterie-3', 'coterie-4');
  await follow('Scale down');
  await expectVoters('coterie-0', 'coterie-1.2', 'coterie-2');
}

/** Resumes the cluster with the chart of 0.4, and upgrades that while DNS is slow. */
async function upgradeWithSlowDns(): Promise<void> {
  await succeed(`
    helm get values coterie --output yaml | grep -v dnsCacheSeconds > values.yaml
    helm uninstall coterie
    kubectl wait --for=delete pod --selector app=coterie --timeout=10m
    helm install coterie "$ROOT/test/helm/chart-0.4.tgz" --values values.yaml --set image.tag=${VERSION}
    kubectl rollout status statefulset/coterie`);
  kubelet.dnsCacheMs = 1000 * DNS_CACHE_SECONDS;
  await succeed(`
    helm upgrade coterie "$CHART" --reuse-values --set dnsCacheSeconds=${DNS_CACHE_SECONDS},commonLabels.team=platform
    kubectl rollout status statefulset/coterie`);
  assert.deepEqual(kubelet.stoppedTooSoon, []);
  kubelet.dnsCacheMs = 0;
  await expectVoters('coterie-0', 'coterie-1.2', 'coterie-2');
}

async function operate(): Promise<void> {
  await applyManifests();
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await api.ok('PATCH', '/api/v1/namespaces/default', { metadata: { labels } });

  // The commas add values to `--set`. Members ignore the credentials until authentication is enabled, below.
  await succeed(`kubectl create secret generic root --from-literal=username=root --from-literal=password=${PASSWORD}`);
  await follow('Install', { IMAGE: `${REPOSITORY},auth.secretName=root,dnsCacheSeconds=0,members=1` });
  {
    await using store = connectAsRoot();
    await store.put('first', 'kept');
  }
  const stranger = await shell('coterie get first --endpoints coterie.default.svc:2379 --ca certs/ca.pem');
  assert.match(stranger.stderr, /requires a client certificate/);

  await succeed('kubectl delete configmap coterie-join');
  const unprepared = await shell('helm upgrade coterie "$CHART" --reset-then-reuse-values --set members=3');
  const [, remedy = assert.fail(unprepared.stderr)] = /First run: (.*)/.exec(unprepared.stderr) ?? [];
  await succeed(`${remedy}
    helm upgrade coterie "$CHART" --reset-then-reuse-values --set members=3
    kubectl rollout status statefulset/coterie`);
  await expectVoters('coterie-0', 'coterie-1', 'coterie-2');
  for (const [value, error] of [
    ['members=1', /one pod would have no quorum/],
    ['fullnameOverride=other', /start on empty volumes/],
  ])
    assert.match((await shell(`helm upgrade coterie "$CHART" --reset-then-reuse-values --set ${value}`)).stderr, error);

  const lost = await kubelet.volume('data-coterie-1');
  await kubelet.crash('coterie-1');
  rmSync(lost, { recursive: true });
  await follow('Replace a member whose volume was lost');
  await expectVoters('coterie-0', 'coterie-1.2', 'coterie-2');

  await succeed(`
    echo ${PASSWORD} | kubectl exec coterie-0 -- coterie user add root
    kubectl exec coterie-0 -- coterie user grant root root
    kubectl exec coterie-0 -- coterie auth enable`);
  await scale();
  await upgradeWithSlowDns();

  await follow('Back up');
  {
    await using store = connectAsRoot();
    await store.put('first', 'changed after the backup');
  }
  const [backup = assert.fail('no backup')] = readdirSync(await kubelet.volume('coterie-backups'));
  await follow('Restore', { BACKUP: backup });
  await expectVoters('coterie-0', 'coterie-1', 'coterie-2');
}

try {
  await controllers.during(Promise.race([kubelet.run(), operate()]));
  process.exit(0);
} catch (error) {
  console.error(kubelet.logs, error);
  process.exit(1);
}
