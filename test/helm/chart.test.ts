import assert from 'node:assert/strict';
import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { DASHBOARD_FILE, RULES_FILE, RUNBOOKS } from '../monitoring/files.ts';
import { execute } from '../support/command.ts';
import { ROOT } from '../support/paths.ts';
import { skipWithout, tool } from '../support/tools.ts';

const HEADER = `# Three members with mutual TLS: see "Without Helm" in docs/operations/helm.md.
# Generated from deploy/helm/coterie by: npx node --test --test-update-snapshots test/helm/chart.test.ts
`;

function template(name: string, ...flags: string[]) {
  return execute(tool('helm'), ['template', name, join(ROOT, 'deploy/helm/coterie'), ...flags]);
}

/** Returns the rendered objects by kind, with the second Service as `ClientService`. */
async function render(...flags: string[]) {
  const { code, stdout, stderr } = await template('store', ...flags);
  assert.equal(code, 0, stderr);
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  return Object.fromEntries(
    objects.map((one) => [one.metadata.name === 'store-client' ? 'ClientService' : one.kind, one]),
  );
}

function envOf({ env }) {
  return Object.fromEntries(env.map(({ name, value, valueFrom }) => [name, value ?? valueFrom]));
}

describe('the Helm chart', { skip: skipWithout('helm') }, () => {
  it('renders deploy/kubernetes.yaml by default', async (t) => {
    const { stdout } = await template('coterie');
    const manifest = stdout.replaceAll(/^(# Source: .*)?\n/gm, '').replace(/^---\n/, HEADER);
    t.assert.fileSnapshot(manifest, join(ROOT, 'deploy/kubernetes.yaml'), { serializers: [String] });
  });

  it('limits the container to 4/3 of --memory', async () => {
    for (const [memory, setting, limit] of [
      ['256Mi', '256MiB', '342Mi'],
      ['1.5GiB', '1536MiB', '2048Mi'],
    ]) {
      const [container] = (await render(`--set=memory=${memory}`)).StatefulSet.spec.template.spec.containers;
      assert.equal(envOf(container).COTERIE_MEMORY, setting);
      assert.deepEqual(container.resources, { requests: { cpu: '500m', memory: limit }, limits: { memory: limit } });
    }
  });

  it('keeps all history if keep-history is empty', async () => {
    const [container] = (await render('--set=settings.keep-history=')).StatefulSet.spec.template.spec.containers;
    assert.equal(envOf(container).COTERIE_KEEP_HISTORY, 'all');
  });

  it('passes settings and credentials on, and selects only members for the service and its monitor', async () => {
    const objects = await render('--values', join(import.meta.dirname, 'all-values.yaml'));
    const { StatefulSet, CronJob, Service, ServiceMonitor, PersistentVolumeClaim } = objects;
    const [member, job] = [StatefulSet.spec.template, CronJob.spec.jobTemplate.spec.template];
    const env = envOf(member.spec.containers[0]);
    assert.deepEqual(
      [env.COTERIE_QUOTA, env.COTERIE_RECORD, env.COTERIE_KEEP_HISTORY, env.COTERIE_INSECURE, env.COTERIE_CERT],
      ['10000000000', 'true', undefined, 'true', undefined],
    );
    assert.equal(env.COTERIE_CLUSTER.split(',').length, 5);
    for (const { spec } of [member, job])
      assert.deepEqual(envOf(spec.containers[0]).COTERIE_PASSWORD, { secretKeyRef: { name: 'root', key: 'password' } });
    const selects = (selector, { metadata }) =>
      Object.entries(selector).every(([key, value]) => metadata.labels[key] === value);
    for (const { spec } of [Service, objects.ClientService])
      assert.deepEqual(
        [member, job].map((pod) => selects(spec.selector, pod)),
        [true, false],
      );
    assert.deepEqual(
      [Service, objects.ClientService].map((one) => selects(ServiceMonitor.spec.selector.matchLabels, one)),
      [true, false],
    );
    assert.equal(objects.ClientService.spec.publishNotReadyAddresses, undefined);
    assert.equal(PersistentVolumeClaim, undefined);
  });

  it('installs the alerts and the dashboard as they are in their files', async () => {
    const rules = readFileSync(RULES_FILE, 'utf8');
    const plain = await render('--set=prometheusRule.enabled=true,grafanaDashboard.enabled=true');
    assert.deepEqual(plain.PrometheusRule.spec, parse(rules));
    assert.equal(plain.ConfigMap.data['coterie.json'], readFileSync(DASHBOARD_FILE, 'utf8'));
    assert.equal(plain.ConfigMap.metadata.labels.grafana_dashboard, '1');

    const { PrometheusRule, ConfigMap } = await render('--values', join(import.meta.dirname, 'all-values.yaml'));
    assert.deepEqual(PrometheusRule.spec, parse(rules.replaceAll(RUNBOOKS, 'https://manual.example/alerts.html')));
    assert.equal(PrometheusRule.metadata.labels.release, 'prometheus');
    assert.deepEqual(ConfigMap.metadata.labels, { app: 'store', team: 'platform', dashboards: 'storage' });
  });

  it('passes off, which YAML reads as false, to the settings that have that choice', async () => {
    const { StatefulSet } = await render('--set=settings.audit=false,settings.console=false,settings.record=false');
    const env = envOf(StatefulSet.spec.template.spec.containers[0]);
    assert.deepEqual([env.COTERIE_AUDIT, env.COTERIE_CONSOLE, env.COTERIE_RECORD], ['off', 'off', 'false']);
  });

  it('adds labels, volumes, a user and zones, and changes no immutable field for them', async () => {
    const objects = await render('--values', join(import.meta.dirname, 'all-values.yaml'), '--set=restore=file');
    for (const { kind, metadata } of Object.values(objects)) assert.equal(metadata.labels.team, 'platform', kind);
    const { template, selector, volumeClaimTemplates } = objects.StatefulSet.spec;
    assert.deepEqual([selector.matchLabels, volumeClaimTemplates[0].metadata], [{ app: 'store' }, { name: 'data' }]);
    assert.deepEqual(template.metadata.labels, { app: 'store', team: 'platform', tier: 'store' });
    assert.partialDeepStrictEqual(template.spec, {
      securityContext: { runAsUser: 1000680000, runAsGroup: 3000, fsGroup: 3000 },
      topologySpreadConstraints: [{ whenUnsatisfiable: 'DoNotSchedule' }],
      containers: [{ env: [{ name: 'COTERIE_DOMAIN' }], volumeMounts: [{ name: 'recording' }] }],
      volumes: [{ name: 'recording' }],
    });
  });

  it('prefers leaders in a zone or a pod', async () => {
    for (const [zones, domain] of [
      ['required', 'east'],
      ['ignored', 'store-1'],
    ]) {
      const { StatefulSet } = await render(`--set=zones=${zones},leaderDomain=${domain}`);
      assert.equal(envOf(StatefulSet.spec.template.spec.containers[0]).COTERIE_LEADER_DOMAIN, domain);
    }
  });

  it('listens on IPv6 and IPv4 by default, also with the values of an older release', async () => {
    for (const [values, host] of [
      [
        'listenHost=null,prometheusRule=null,grafanaDashboard=null,jobs=null,serviceAccountName=null,backup.schedule=@daily,restore=file',
        '[::]',
      ],
      ['listenHost=0.0.0.0', '0.0.0.0'],
    ]) {
      const env = envOf((await render(`--set=${values}`)).StatefulSet.spec.template.spec.containers[0]);
      assert.deepEqual(
        [env.COTERIE_CLIENT, env.COTERIE_PEER, env.COTERIE_METRICS],
        [`${host}:2379`, `${host}:2380`, `${host}:2381`],
      );
    }
  });

  it("gives the jobs their annotations, and their own service account or else the members'", async () => {
    const flags = ['--values', join(import.meta.dirname, 'all-values.yaml'), '--set=restore=file'];
    for (const account of ['backups', '']) {
      const { StatefulSet, CronJob, Job } = await render(...flags, `--set=jobs.serviceAccountName=${account}`);
      assert.equal(StatefulSet.spec.template.spec.serviceAccountName, 'store');
      assert.deepEqual(CronJob.metadata.annotations, { owner: 'ops' });
      for (const { metadata, spec } of [CronJob.spec.jobTemplate, Job]) {
        assert.deepEqual(metadata.annotations, { owner: 'ops' });
        assert.deepEqual(spec.template.metadata.annotations, { 'sidecar.istio.io/inject': 'false' });
        assert.equal(spec.template.spec.serviceAccountName, account || 'store');
      }
    }
  });

  it('runs one member without a wait or a disruption budget, as a user that the platform chooses', async () => {
    const {
      StatefulSet: { spec },
      PodDisruptionBudget,
    } = await render('--set=members=1,userId=auto');
    assert.deepEqual(
      [spec.replicas, spec.minReadySeconds, PodDisruptionBudget, spec.template.spec.securityContext.runAsUser],
      [1, 0, undefined, undefined],
    );
  });

  it('can be a dependency of another chart, twice', async () => {
    using parent = mkdtempDisposableSync(join(tmpdir(), 'coterie-parent-'));
    cpSync(join(ROOT, 'deploy/helm/coterie'), join(parent.path, 'charts/coterie'), { recursive: true });
    const dependencies = [{ condition: 'coterie.enabled' }, { alias: 'jobStore' }].map((more) => ({
      name: 'coterie',
      version: '*',
      ...more,
    }));
    writeFileSync(
      join(parent.path, 'Chart.yaml'),
      JSON.stringify({ apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies }),
    );
    const { stdout, stderr } = await execute(tool('helm'), [
      'template',
      'shop',
      parent.path,
      '--set=coterie.enabled=true',
    ]);
    assert.deepEqual(stdout.match(/(?<=serviceName: ).*/g), ['shop-coterie', 'shop-job-store'], stderr);
    assert.doesNotMatch(stdout.replaceAll(/^#.*/gm, ''), /shop(?!-coterie|-job-store)/);
  });

  it('reports invalid values', async () => {
    for (const [value, error] of [
      ['members=4', /members.* one of.* 3, 5/],
      ['podLabels.app=x', /podLabels.app is set by the chart/],
      ['extraVolumes[0].name=data', /its own volume named "data"/],
      ['leaderDomain=east', /set zones to preferred or required/],
      ['leaderDomain=store-0,settings.leader-domain=east', /both set/],
      ['userId=0', /userId/],
      ['replicas=5', /replicas.* not allowed/],
      ['backup.keep=0', /keep.*minimum/],
      ['memory=2G', /memory must be a size in Mi or Gi.*"2G"/],
      ['memory=128Mi', /memory must be at least 256Mi/],
      ['cpu=fast', /cpu must be a number of cores/],
      ['storage.size=10GB', /storage.size must be a size with a Kubernetes unit/],
      ['backup.schedule=1h', /backup.schedule must be a cron schedule/],
      ['serviceMonitor.interval=often', /serviceMonitor.interval must be a duration/],
      ['prometheusRule.runbookUrl=wiki', /prometheusRule.runbookUrl must be the http or https address/],
      ['image.repository=coterie:1', /Set image.tag instead/],
      ['tls.enabled=false,tls.secretName=mine', /tls.enabled is false/],
      ['settings.allow-anonymous=true', /set tls.clientCertAuth to false/],
      ['settings.memory=1GiB', /use the value memory instead/],
      ['settings.client=:2379', /use the value listenHost instead/],
      ['listenHost=127.0.0.1', /listenHost/],
      ['settings.data=/data', /settings.data is set by the chart/],
      ['settings.keepHistory=1h', /such as keep-history/],
    ]) {
      const { code, stderr } = await template('store', `--set=${value}`);
      assert.equal(code, 1, value);
      assert.match(stderr, error);
    }
    assert.match((await template('my.store')).stderr, /the release name, .* must start with a letter/);
  });
});
