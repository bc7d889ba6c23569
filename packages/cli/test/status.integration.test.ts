import { writeFile } from 'node:fs/promises';
import { formatTime } from '@berth/api';
import { type HealthResponse, type ProblemCode, problemCodes } from '@berth/api/health';
import { joinCluster } from '@berth/control-plane';
import { StoreError } from '@berth/store';
import { FakeWorld } from '@berth/testing';
import { realWorld, WorkStatus, type World, withFailureRegistry } from '@berth/world';
import { expect, test } from 'vitest';
import { ApiClient as TestClient } from '../../../test/support/control-plane/running-server.ts';
import { progressWrite } from '../../control-plane/src/audit/history-writers.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { reportSubject, sendHealthReport } from '../src/commands/health-report.ts';
import { patchSettings } from '../src/commands/network-settings.ts';
import { status } from '../src/commands/status.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';
import { ObservingNode } from './isolation/observing-node.ts';

/** A cluster of one server whose clock, disk, heap and store report what the test sets. */
interface Fixture extends ClusterFixture {
  readonly machine: Machine;
  /** Its time decides when the server's failures are lasting. */
  readonly workTime: FakeWorld;
  readonly world: World;
  create(path: string, body: object): Promise<Named>;
  setStatus(path: string, status: object): Promise<unknown>;
}

interface Machine {
  aheadMs: number;
  freeBytes: number;
  heapUsedBytes: number;
  quarantinedUpTo?: number;
  damage: readonly string[];
}

interface Named {
  readonly metadata: { readonly name: string; readonly uid: string };
}

const gibibyte = 1024 ** 3;
const dayMs = 86_400_000;

function shiftedWorld(aheadMs: () => number): World {
  return { ...realWorld, clock: { ...realWorld.clock, wallMs: () => realWorld.clock.wallMs() + aheadMs() } };
}

async function openFixture(): Promise<Fixture> {
  const machine: Machine = { aheadMs: 0, freeBytes: 50 * gibibyte, heapUsedBytes: 0, damage: [] };
  const workTime = new FakeWorld();
  const world = { ...shiftedWorld(() => machine.aheadMs), failures: withFailureRegistry(workTime).failures };
  const cluster = await openCluster({
    // Nodes without an agent keep the status that the test gives them.
    moreFlags: ['--new-leader-grace', '24h'],
    world,
    resources: {
      disk: async () => ({ freeBytes: machine.freeBytes, totalBytes: 100 * gibibyte }),
      heap: () => ({ usedBytes: machine.heapUsedBytes, limitBytes: gibibyte }),
    },
    storeFaults: () => ({ quarantinedUpTo: machine.quarantinedUpTo, damagedFiles: machine.damage.length }),
  });
  const { client } = cluster;
  const contentType = 'application/merge-patch+json';
  return {
    ...cluster,
    machine,
    workTime,
    world,
    create: (path, body) => client.json({ method: 'POST', path, body }),
    setStatus: (path, status) =>
      client.json({ method: 'PATCH', path: `${path}/status`, contentType, body: { status } }),
  };
}

const core = '/api/v1/namespaces/default';
const deployments = '/apis/apps/v1/namespaces/default/deployments';
const containers = [{ name: 'app', image: 'app:1' }];
const boundPod = { metadata: { name: 'web' }, spec: { nodeName: 'n1', containers } };

const berth = '/apis/berth.dev/v1/namespaces/default';
const claimSpec = { storageClassName: '', accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

function claim(annotations: object): object {
  return { metadata: { name: 'data', annotations }, spec: claimSpec };
}

function deployment(spec: object = {}, annotations: object = {}): object {
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers } };
  return { metadata: { name: 'web', annotations }, spec: { selector: { matchLabels: labels }, template, ...spec } };
}

async function podWith(fixture: Fixture, status: object): Promise<Named> {
  await fixture.create('/api/v1/nodes', { metadata: { name: 'n1' } });
  const pod = await fixture.create(`${core}/pods`, boundPod);
  await fixture.setStatus(`${core}/pods/web`, status);
  return pod;
}

async function firstPod({ client }: Fixture): Promise<string> {
  const list = () => client.json<{ readonly items: readonly Named[] }>({ path: `${core}/pods` });
  await expect.poll(async () => (await list()).items).not.toEqual([]);
  return `${core}/pods/${(await list()).items[0]?.metadata.name}`;
}

async function report({ client }: Fixture, about: string, spec: object): Promise<void> {
  const { namespace, subject } = await reportSubject(client, about, undefined);
  const defaults = { subject, state: 'Critical', ttlSeconds: 60, whenExpired: 'Remove' };
  await sendHealthReport(client, namespace, 'check', { ...defaults, ...spec });
}

const crashing = {
  startTime: '2026-01-01T00:00:00Z',
  phase: 'Running',
  containerStatuses: [
    {
      ...containers[0],
      imageID: '',
      ready: false,
      restartCount: 3,
      state: { waiting: { reason: 'CrashLoopBackOff' } },
      lastState: { terminated: { exitCode: 3, reason: 'Error' } },
    },
  ],
};

/** How each problem is provoked on one server, and the line that `berth status` then prints. */
const provocations = {
  NoLeader: [
    /^! Critical cluster: the servers have no leader: no quorum/,
    ({ store }) => store.elect({ leaderless: 'no quorum' }),
  ],
  WritesFailing: [
    /^! Critical cluster: a test write failed: .*disk of server-1 is full/,
    ({ store }) => {
      store.txn = () => Promise.reject(new StoreError('disk-full', 'the disk of server-1 is full'));
    },
  ],
  AdmissionBlocked: [
    /^! Critical cluster: admission rejects CREATE of configmaps in namespace default: .*"gate.example.com"/,
    async (fixture) => {
      const webhook = {
        name: 'gate.example.com',
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        clientConfig: { service: { namespace: 'default', name: 'gate' } },
        rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }],
        objectSelector: { matchLabels: { gated: 'yes' } },
      };
      const path = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
      await fixture.create(path, { metadata: { name: 'gate' }, webhooks: [webhook] });
      const metadata = { generateName: 'any-', labels: { gated: 'yes' } };
      await expect.poll(() => fixture.create(`${core}/configmaps`, { metadata }).catch(({ code }) => code)).toBe(500);
    },
  ],
  ServerNotReady: [
    /^! Warning server server-1: a health check failed: input\/output error/,
    ({ machine }) =>
      Object.defineProperty(machine, 'freeBytes', {
        get() {
          throw new Error('input/output error');
        },
      }),
  ],
  ServerDiskLow: [
    /^! Warning server server-1: the disk of \S+ has 3 MiB of 102400 MiB free/,
    ({ machine }) => Object.assign(machine, { freeBytes: 3 * 1024 ** 2 }),
  ],
  ServerQuarantined: [
    /^! Warning server server-1: the server does not vote until it has log entry 70/,
    ({ machine }) => Object.assign(machine, { quarantinedUpTo: 70 }),
  ],
  StoreDamaged: [
    /^! Warning server server-1: 2 files of the store are damaged/,
    ({ machine }) => Object.assign(machine, { damage: ['a', 'b'] }),
  ],
  CertificateExpiring: [
    /^! Warning server server-1: the server's certificate expires in (?:9|10)d/,
    ({ machine }) => Object.assign(machine, { aheadMs: 80 * dayMs }),
  ],
  ServerMemoryHigh: [
    /^! Warning server server-1: the heap uses 1000 MiB of 1024 MiB/,
    ({ machine }) => Object.assign(machine, { heapUsedBytes: 1000 * 1024 ** 2 }),
  ],
  HistoryShortened: [
    /^! Warning server server-1: the history covers \S+ instead of 24h: user:ci wrote 900 MiB in namespace builds/,
    async ({ store }) => {
      const writers = [{ writer: 'user:ci', namespace: 'builds', bytes: 900 * 1024 ** 2 }];
      const through = store.status().revision;
      const record = progressWrite({ through, hours: [] }, { through, nowMs: realWorld.clock.wallMs(), writers });
      await store.compact((await store.txn({ compare: [], success: [record] })).revision);
    },
  ],
  APIServiceUnavailable: [
    /^! Warning apiservice v1.example.com: the API is unavailable: /,
    (fixture) =>
      fixture.create('/apis/apiregistration.k8s.io/v1/apiservices', {
        metadata: { name: 'v1.example.com' },
        spec: {
          group: 'example.com',
          version: 'v1',
          groupPriorityMinimum: 1,
          versionPriority: 1,
          service: { namespace: 'default', name: 'missing' },
        },
      }),
  ],
  ZoneDown: [
    /^! Critical zone eu-1: 0 of 1 nodes are ready/,
    (fixture) =>
      fixture.create('/api/v1/nodes', { metadata: { name: 'n1', labels: { 'topology.kubernetes.io/zone': 'eu-1' } } }),
  ],
  NodeNotReady: [
    /^! Warning node n1: the node is not ready: /,
    (fixture) => fixture.create('/api/v1/nodes', { metadata: { name: 'n1' } }),
  ],
  NodeNetworkUnavailable: [
    /^! Critical node n1: NetworkUnavailable: nft: ended by SIGSEGV/,
    async (fixture) => {
      await fixture.create('/api/v1/nodes', { metadata: { name: 'n1' } });
      const conditions = [{ type: 'NetworkUnavailable', status: 'True', message: 'nft: ended by SIGSEGV' }];
      await fixture.setStatus('/api/v1/nodes/n1', { conditions });
    },
  ],
  ServerDegraded: [
    /^! Warning server \S+: .*cannot write the audit log: ENOSPC/,
    async ({ workTime, world }) => {
      const audit = new WorkStatus('auditLog', { world });
      using _writes = workTime.timers.every(5_000, () => audit.failed('ENOSPC'));
      await workTime.advance(15_000);
    },
  ],
  NodeCondition: [
    /^! Warning node n1: DiskPressure: 2 % free \(for /,
    async (fixture) => {
      await fixture.create('/api/v1/nodes', { metadata: { name: 'n1' } });
      const lastTransitionTime = '2026-01-01T00:00:00Z';
      const conditions = [{ type: 'DiskPressure', status: 'True', message: '2 % free', lastTransitionTime }];
      await fixture.setStatus('/api/v1/nodes/n1', { conditions });
    },
  ],
  WorkloadUnavailable: [
    /^! Critical deployment default\/web: 0 of 2 replicas are ready: pod web-\S+ cannot be scheduled/,
    (fixture) => fixture.create(deployments, deployment({ replicas: 2 })),
  ],
  WakeFailed: [
    /^! Critical deployment default\/web: it sleeps, and the servers cannot write/,
    async (fixture) => {
      const object = {
        describedObject: { kind: 'Service', name: 'web' },
        metric: { name: 'berth_ingress_requests_per_second' },
        target: { type: 'AverageValue', averageValue: '50' },
      };
      const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
      const spec = { scaleTargetRef, minReplicas: 0, maxReplicas: 1, metrics: [{ type: 'Object', object }] };
      await fixture.create(deployments, deployment({ replicas: 0 }));
      await fixture.create('/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers', {
        metadata: { name: 'web' },
        spec,
      });
      await expect
        .poll(async () => JSON.stringify(await printed(fixture.client)))
        .toContain('Sleeping: deployment default/web');
      fixture.store.elect({ leaderless: 'no quorum' });
    },
  ],
  ReplicasNotCreated: [
    /^! Warning deployment default\/web: .*exceeded quota/,
    async (fixture) => {
      await fixture.create(`${core}/resourcequotas`, { metadata: { name: 'none' }, spec: { hard: { pods: '0' } } });
      await fixture.create(deployments, deployment());
    },
  ],
  RolloutStalled: [
    /^! Warning deployment default\/web: .*timed out progressing/,
    (fixture) => fixture.create(deployments, deployment({ progressDeadlineSeconds: 1 })),
  ],
  RolledBack: [
    /^! Warning deployment default\/web: .*revision 1/,
    async (fixture) => {
      const { client } = fixture;
      const status = { conditions: [{ type: 'Ready', status: 'True' }] };
      await fixture.create('/api/v1/nodes', { metadata: { name: 'n1' }, status });
      const template = { metadata: { labels: { app: 'web' } }, spec: boundPod.spec };
      await fixture.create(deployments, deployment({ template }, { 'berth.dev/auto-rollback': 'true' }));
      await fixture.setStatus(await firstPod(fixture), {
        phase: 'Running',
        conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' }],
      });
      const path = `${deployments}/web`;
      await expect.poll(() => client.json({ path })).toMatchObject({ status: { availableReplicas: 1 } });
      const body = [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value: 'app:2' }];
      await client.json({ method: 'PATCH', path, contentType: 'application/json-patch+json', body });
      await failNewPod(fixture);
    },
  ],
  JobFailed: [
    /^! Warning job default\/export: job export failed: .*backoff limit/,
    async (fixture) => {
      const spec = { backoffLimit: 0, template: { spec: { restartPolicy: 'Never', containers } } };
      await fixture.create('/apis/batch/v1/namespaces/default/jobs', { metadata: { name: 'export' }, spec });
      await fixture.setStatus(await firstPod(fixture), { phase: 'Failed' });
    },
  ],
  ScheduleOverdue: [
    /^! Warning cronjob default\/dump: no run has succeeded yet/,
    async (fixture) => {
      const jobTemplate = { spec: { template: { spec: { restartPolicy: 'Never', containers } } } };
      const spec = { schedule: '@daily', jobTemplate };
      await fixture.create('/apis/batch/v1/namespaces/default/cronjobs', { metadata: { name: 'dump' }, spec });
      fixture.machine.aheadMs = 3 * dayMs;
    },
  ],
  PodUnschedulable: [
    /^! Warning deployment default\/web: pod web-\S+ cannot be scheduled: .* \(and 2 more with this problem\)/,
    (fixture) => fixture.create(deployments, deployment({ replicas: 3 })),
  ],
  ContainerFailing: [
    /^! Warning pod default\/web: pod web is not running: CrashLoopBackOff: container app exited with code 3/,
    (fixture) => podWith(fixture, crashing),
  ],
  ContainerOutOfMemory: [
    /^! Warning pod default\/web: in pod web, container app was killed/,
    async (fixture) => {
      const { metadata } = await podWith(fixture, { phase: 'Running' });
      const involvedObject = { kind: 'Pod', namespace: 'default', name: 'web', uid: metadata.uid };
      const kill = { type: 'Warning', reason: 'OOMKilled', message: 'container app was killed' };
      const lastTimestamp = formatTime(fixture.world.clock.wallMs());
      await fixture.create(`${core}/events`, { metadata: { name: 'web.1' }, involvedObject, lastTimestamp, ...kill });
    },
  ],
  PodNotReady: [
    /^! Warning pod default\/web: pod web is not ready: FailedMount: secret "db" not found \(for /,
    async (fixture) => {
      const { metadata } = await podWith(fixture, { phase: 'Pending' });
      const involvedObject = { kind: 'Pod', namespace: 'default', name: 'web', uid: metadata.uid };
      const warning = { type: 'Warning', reason: 'FailedMount', message: 'secret "db" not found' };
      await fixture.create(`${core}/events`, { metadata: { name: 'web.1' }, involvedObject, ...warning });
      fixture.machine.aheadMs = 30_000;
    },
  ],
  ContainerKilled: [
    /^! Warning pod default\/web: pod web was interrupted: Berth stopped container app, because its check failed/,
    (fixture) => {
      const message = 'Berth stopped the container, because its check failed\nits own message';
      const finishedAt = formatTime(fixture.world.clock.wallMs());
      const lastState = { terminated: { exitCode: 137, reason: 'KilledByBerth', message, finishedAt } };
      return podWith(fixture, { phase: 'Running', containerStatuses: [{ name: 'app', lastState }] });
    },
  ],
  ContainerUnhealthy: [
    /^! Warning pod default\/web: pod web is unhealthy: its check fails/,
    (fixture) =>
      podWith(fixture, {
        phase: 'Running',
        conditions: [
          { type: 'docker.berth.dev/Unhealthy', status: 'True', reason: 'Database', message: 'its check fails' },
        ],
      }),
  ],
  ContainerPaused: [
    /^! Critical pod default\/web: pod web is paused on node \S+: container web is frozen/,
    (fixture) =>
      podWith(fixture, {
        phase: 'Running',
        conditions: [
          { type: 'Ready', status: 'True' },
          { type: 'berth.dev/ResumeFailed', status: 'True', reason: 'Frozen', message: 'container web is frozen' },
        ],
      }),
  ],
  PodResumeFailed: [
    /^! Critical pod default\/web: pod web may still be suspended: the hook failed/,
    (fixture) =>
      podWith(fixture, {
        phase: 'Running',
        conditions: [
          { type: 'Ready', status: 'True' },
          { type: 'berth.dev/ResumeFailed', status: 'True', message: 'the hook failed' },
        ],
      }),
  ],
  PodFailed: [
    /^! Warning pod default\/web: pod web failed: Evicted/,
    (fixture) => podWith(fixture, { phase: 'Failed', reason: 'Evicted' }),
  ],
  PodNodeLost: [
    /^! Warning pod default\/web: pod web is on node n1, which is not reachable/,
    (fixture) => podWith(fixture, { phase: 'Running', reason: 'NodeLost' }),
  ],
  PodStuckTerminating: [
    /^! Warning pod default\/web: pod web is terminating: it has the finalizers example.com\/hold/,
    async (fixture) => {
      await fixture.create(`${core}/pods`, {
        metadata: { name: 'web', finalizers: ['example.com/hold'] },
        spec: { containers },
      });
      await fixture.client.json({ method: 'DELETE', path: `${core}/pods/web` });
      fixture.machine.aheadMs = 600_000;
    },
  ],
  RouteNotServed: [
    /^! Warning ingress default\/web: .*allowlist-source-range/,
    (fixture) =>
      fixture.create('/apis/networking.k8s.io/v1/namespaces/default/ingresses', {
        metadata: { name: 'web', annotations: { 'nginx.ingress.kubernetes.io/allowlist-source-range': 'office' } },
        spec: { ingressClassName: 'berth', rules: [{ host: 'web.test' }] },
      }),
  ],
  RouteDegraded: [
    /^! Warning httproute default\/web: Service default\/web has no ready endpoint/,
    async ({ client, create }) => {
      const apiVersion = 'gateway.networking.k8s.io/v1';
      const add = async (kind: string, spec: object) => {
        const path = `/apis/${apiVersion}/namespaces/default/${kind.toLowerCase()}s`;
        await expect.poll(() => client.json({ path })).toBeDefined();
        await create(path, { apiVersion, kind, metadata: { name: 'web' }, spec });
      };
      await create(`${core}/services`, { metadata: { name: 'web' }, spec: { ports: [{ port: 80 }] } });
      await add('Gateway', { gatewayClassName: 'berth', listeners: [{ name: 'http', port: 80, protocol: 'HTTP' }] });
      await add('HTTPRoute', { parentRefs: [{ name: 'web' }], rules: [{ backendRefs: [{ name: 'web', port: 80 }] }] });
    },
  ],
  LoadBalancerCondition: [
    /^! Warning service default\/second: .*8088/,
    async ({ create }) => {
      for (const name of ['first', 'second'])
        await create(`${core}/services`, {
          metadata: { name },
          spec: { type: 'LoadBalancer', ports: [{ port: 8088 }] },
        });
    },
  ],
  PublicDnsDegraded: [
    /^! Warning cluster: no node answers for the zone apps\.test/,
    async ({ client }) => {
      await expect.poll(() => patchSettings(client, { dnsZone: 'apps.test' })).toBeDefined();
    },
  ],
  PolicyOverLimit: [
    /^! Warning networkpolicy default\/old: the policy allows nothing: .*the limit is 4000/,
    ({ store }) => {
      const spec = { podSelector: {}, ingress: Array.from({ length: 4_001 }, () => ({})) };
      const metadata = { namespace: 'default', name: 'old', uid: 'old' };
      const value = Buffer.from(
        JSON.stringify({ kind: 'NetworkPolicy', apiVersion: 'networking.k8s.io/v1', metadata, spec }),
      );
      return store.txn({
        compare: [],
        success: [{ kind: 'put', key: '/registry/networkpolicies.networking.k8s.io/default/old', value }],
      });
    },
  ],
  ClaimLost: [
    /^! Critical persistentvolumeclaim default\/data: volume gone no longer exists/,
    (fixture) =>
      fixture.create(`${core}/persistentvolumeclaims`, {
        metadata: { name: 'data', annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } }, volumeName: 'gone' },
      }),
  ],
  Reported: [
    /^! Critical node n1: health report check: the fan has stopped/,
    (fixture) => report(fixture, 'node/n1', { message: 'the fan has stopped' }),
  ],
  ReportExpired: [
    /^! Warning deployment default\/web: health report check was not renewed/,
    async (fixture) => {
      await report(fixture, 'deploy/web', { state: 'Healthy', whenExpired: 'Warn' });
      fixture.machine.aheadMs = 120_000;
    },
  ],
  BackupFailed: [
    /^! \w+ backup default\/nightly.*absent/,
    (fixture) => fixture.create(`${berth}/backups`, { metadata: { name: 'nightly' }, spec: { target: 'absent' } }),
  ],
  BackupTargetUnusable: [
    /^! Warning backupschedule default\/weekly.*there is no backup target "absent"/,
    (fixture) =>
      fixture.create(`${berth}/backupschedules`, {
        metadata: { name: 'weekly' },
        spec: { target: 'absent', schedule: '@weekly', keep: { last: 1 } },
      }),
  ],
  BackupOverdue: [
    /^! Warning backupschedule default\/daily.*no backup has completed yet/,
    async (fixture) => {
      await fixture.create(`${berth}/backupschedules`, {
        metadata: { name: 'daily' },
        spec: { target: 'absent', schedule: '@daily', keep: { last: 1 } },
      });
      fixture.machine.aheadMs = 3 * dayMs;
    },
  ],
  BackupInconsistent: [
    /^! Warning persistentvolumeclaim default\/data: its copy in the backup nightly is not consistent: no space/,
    (fixture) =>
      fixture.create(
        `${core}/persistentvolumeclaims`,
        claim({
          'berth.dev/last-backup': 'nightly',
          'berth.dev/last-backup-time': '2026-01-01T00:00:00Z',
          'berth.dev/last-backup-inconsistency': 'no space',
        }),
      ),
  ],
  BackupPauseNearLimit: [
    /^! Warning persistentvolumeclaim default\/data: its copy in the backup nightly is consistent, but the pause took 4 s/,
    (fixture) =>
      fixture.create(
        `${core}/persistentvolumeclaims`,
        claim({
          'berth.dev/last-backup': 'nightly',
          'berth.dev/last-backup-time': '2026-01-01T00:00:00Z',
          'berth.dev/last-backup-pause-warning': 'the pause took 4 s',
        }),
      ),
  ],
  VolumeUnavailable: [
    /^! Critical persistentvolumeclaim default\/wal: it waits for node n1, .* the node was deleted or removed/,
    async (fixture) => {
      await claimsWithOneStandby(fixture, ['data', 'wal']);
      await fixture.client.json({ method: 'DELETE', path: '/api/v1/nodes/n1' });
    },
  ],
  VolumeRestoreFailed: [
    /^! Warning persistentvolumeclaim default\/data.*the repository is damaged/,
    (fixture) =>
      fixture.create(
        `${core}/persistentvolumeclaims`,
        claim({ 'berth.dev/restore-error': 'the repository is damaged' }),
      ),
  ],
  RestoreUnfinished: [
    /^! Critical restore default\/r: .*"berth backup restore nightly -n shop --replace --into default --no-isolate --target far --skip-missing"/,
    async (fixture) => {
      const create = (backup: string) =>
        fixture.create(`${berth}/restores`, {
          metadata: { name: 'r' },
          spec: { objects: { backup, target: 'far', namespace: 'shop', skipMissing: true } },
        });
      await expect(create('nightly --yes')).rejects.toThrow('spec.objects.backup');
      await create('nightly');
    },
  ],
  VolumeCopyRefused: [
    /^! Warning volumesnapshot default\/daily.*the snapshot does not fit/,
    (fixture) =>
      fixture.create(`${core}/events`, {
        metadata: { name: 'refusal' },
        involvedObject: { kind: 'VolumeSnapshot', namespace: 'default', name: 'daily' },
        reason: 'SnapshotRefused',
        message: 'the snapshot does not fit: it needs 1 GiB',
        lastTimestamp: new Date().toISOString().replace(/\.\d+/, ''),
      }),
  ],
  VolumeOutdated: [
    /^! Critical persistentvolumeclaim default\/data.*`berth volume adopt complete --node n2 --claim data -n default --replace`/,
    (fixture) =>
      claimsWithOneStandby(fixture, ['data'], { generation: 1, newer: { nodeName: 'n2', directory: 'complete' } }),
  ],
  StandbyInconsistent: [
    /^! Warning persistentvolumeclaim default\/data.*has no consistent standby copy/,
    (fixture) => claimsWithOneStandby(fixture, ['data']),
  ],
  StandbyIncomplete: [
    /^! Warning persistentvolumeclaim default\/data.*cannot fail over: claim wal lacks/,
    (fixture) => claimsWithOneStandby(fixture, ['data', 'wal']),
  ],
  FailoverBlocked: [
    /^! Warning persistentvolumeclaim default\/data.*no failover is possible now: node n2 has too little free memory/,
    async (fixture) => {
      await claimsWithOneStandby(fixture, ['data']);
      await fixture.setStatus('/api/v1/nodes/n2', { conditions: [{ type: 'Ready', status: 'True' }] });
      const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
      const large = containers.map((each) => ({ ...each, resources: { requests: { memory: '1Gi' } } }));
      await fixture.create(`${core}/pods`, { metadata: { name: 'large' }, spec: { containers: large, volumes } });
    },
  ],
  StandbyStale: [
    /^! Warning persistentvolumeclaim default\/data.*has no standby copy/,
    async (fixture) => {
      const spec = {
        ...claimSpec,
        resources: undefined,
        capacity: { storage: '1Gi' },
        nfs: { server: 'nfs.example', path: '/' },
      };
      await fixture.create('/api/v1/persistentvolumes', { metadata: { name: 'shared' }, spec });
      await fixture.create(`${core}/persistentvolumeclaims`, claim({ 'berth.dev/standby-interval': '1m' }));
    },
  ],
} satisfies Partial<Record<ProblemCode, readonly [RegExp, (fixture: Fixture) => unknown]>>;

/** Local claims of one pod. Only `data` has a standby copy, which is not consistent. */
async function claimsWithOneStandby({ create }: Fixture, names: readonly string[], conflict?: object): Promise<void> {
  for (const name of ['n1', 'n2']) await create('/api/v1/nodes', { metadata: { name } });
  const complete = { directory: 'complete', asOfMs: Date.now(), durationMs: 1, isConsistent: false };
  const copies = {
    'folder.berth.dev/history': JSON.stringify({ generation: 0, conflict }),
    'folder.berth.dev/copies': JSON.stringify({ standby: { nodeName: 'n2', spare: 'spare', complete } }),
  };
  const request = { 'berth.dev/standby-interval': '1h', 'berth.dev/standby-pause': '5s' };
  for (const name of names) {
    const metadata = (annotations: object) => ({ name, ...(name === 'data' && { annotations }) });
    const stored = await create(`${core}/persistentvolumeclaims`, {
      metadata: metadata(request),
      spec: { ...claimSpec, volumeName: name },
    });
    const csi = { driver: 'folder.berth.dev', volumeHandle: name, volumeAttributes: { node: 'n1' } };
    const claimRef = { namespace: 'default', name, uid: stored.metadata.uid };
    const nodeAffinity = {
      required: { nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['n1'] }] }] },
    };
    const spec = { ...claimSpec, resources: undefined, capacity: { storage: '1Gi' }, claimRef, csi, nodeAffinity };
    await create('/api/v1/persistentvolumes', { metadata: metadata(copies), spec });
  }
  const volumes = names.map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  await create(`${core}/pods`, { metadata: { name: 'db' }, spec: { containers, volumes } });
}

async function failNewPod(fixture: Fixture): Promise<void> {
  type Pods = { readonly items: readonly (Named & { readonly spec: { readonly containers: typeof containers } })[] };
  const find = async () =>
    (await fixture.client.json<Pods>({ path: `${core}/pods` })).items.find(
      ({ spec }) => spec.containers[0]?.image === 'app:2',
    );
  await expect.poll(find).toBeDefined();
  await fixture.setStatus(`${core}/pods/${(await find())?.metadata.name}`, crashing);
}

async function printed(client: ApiClient): Promise<{ readonly exitCode: number; readonly lines: readonly string[] }> {
  const terminal = recordingTerminal();
  return { exitCode: await status(client, terminal), lines: terminal.take().out };
}

async function expectProblem(client: ApiClient, code: string, line: RegExp): Promise<void> {
  await expect
    .poll(() => printed(client))
    .toEqual({ exitCode: 1, lines: expect.arrayContaining([expect.stringMatching(line)]) });
  const { problems } = await client.json<HealthResponse>({ path: '/berth/v1/health' });
  expect(problems).toContainEqual(expect.objectContaining({ code, action: expect.stringMatching(/\.$/) }));
}

test.each(Object.entries(provocations))('berth status reports %s', async (code, [line, provoke]) => {
  await using fixture = await openFixture();
  expect(await printed(fixture.client)).toMatchObject({ exitCode: 0 });
  await provoke(fixture);
  await expectProblem(fixture.client, code, line);
});

const onSeveralServers = {
  SnapshotOverdue: /^! Warning server s2: the last scheduled snapshot failed: /,
  ClockSkew: /^! Warning server s2: its clock is \d+ seconds ahead of that of s\d/,
  ServerFlagsDiffer: /^! Warning cluster: --node-loss-after is 2s on s1, 60s on s2(?![,;])/,
  ServerUnreachable: /^! Warning server s3: s1 cannot reach it at /,
  QuorumAtRisk: /^! Warning cluster: 2 of 3 voting servers are ready/,
} satisfies Partial<Record<ProblemCode, RegExp>>;

test('berth status reports the problems of other servers', async () => {
  await using servers = await EmbeddedServers.open();
  const first = await servers.start('s1');
  await first.ready();
  using client = servers.client('s1');
  const body = { role: 'server' };
  const { token } = await client.json<{ readonly token: string }>({ method: 'POST', path: '/berth/v1/tokens', body });
  const join = ['--join', first.url, '--token', token];
  const file = servers.dataDir('a-file');
  await writeFile(file, '');
  const timings = ['--node-loss-after', '1m', '--lost-pod-lifetime', '600s'];
  let aheadMs = 60_000;
  await servers.start('s2', [...join, ...timings, '--snapshot-dir', `${file}/snapshots`], {
    world: shiftedWorld(() => aheadMs),
  });
  await servers.start('s3', join);
  const roles = async () =>
    (await client.json<HealthResponse>({ path: '/berth/v1/health' })).controlPlane.servers.map(({ role }) => role);
  await expect.poll(roles).toEqual(['leader', 'voter', 'voter']);
  await servers.stop('s3');
  // A server compares the clocks only every 10 s, unless its own clock jumps.
  aheadMs += 2_000;
  for (const [code, line] of Object.entries(onSeveralServers)) await expectProblem(client, code, line);
});

test('berth status reports a route whose ready pods fail requests, until those pods are gone', async () => {
  await using fixture = await openFixture();
  const { client, create, gatewayAddress, server } = fixture;
  const { token } = await client.json<{ token: string }>({
    method: 'POST',
    path: '/berth/v1/tokens',
    body: { role: 'agent' },
  });
  using node = new ObservingNode(gatewayAddress, await joinCluster({ url: server.url, token, name: 'n1' }));
  await expect.poll(() => client.json({ path: '/api/v1/nodes/n1' })).toBeDefined();
  await create(`${core}/pods`, boundPod);
  await fixture.setStatus(`${core}/pods/web`, { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
  const counts = { failing: [100, 5], few: [4, 4], rare: [1_000, 9] } as const;
  for (const name of Object.keys(counts)) {
    const spec = {
      rules: [{ host: `${name}.test` }],
      defaultBackend: { service: { name: 'web', port: { number: 80 } } },
    };
    await create('/apis/networking.k8s.io/v1/namespaces/default/ingresses', { metadata: { name }, spec });
  }
  const row = { kind: 'Ingress', namespace: 'default', serviceNamespace: 'default', service: 'web', pod: 'web' };
  const rest = { revision: '', responseMs: 0, windowMs: 30_000 };
  node.reportTraffic(
    Object.entries(counts).map(([route, [requests, errors]]) => ({ ...row, ...rest, route, requests, errors })),
  );
  await expectProblem(
    client,
    'RequestsFailing',
    /^! Warning ingress default\/failing: ready pods of Service web failed 5 of 100 requests/,
  );
  const failing = async (namespace: string) =>
    (await client.json<HealthResponse>({ path: '/berth/v1/health', query: { namespace } })).problems
      .filter(({ code }) => code === 'RequestsFailing')
      .map(({ subject }) => subject.name);
  expect([await failing('default'), await failing('other')]).toEqual([['failing'], []]);
  await client.json({ method: 'DELETE', path: `${core}/pods/web` });
  await expect.poll(() => failing('default')).toEqual([]);
});

test('every problem of the health model is provoked by a test', () => {
  // recovery.integration.test.ts provokes the first.
  const provoked = [
    'AbandonedServer',
    ...Object.keys(provocations),
    ...Object.keys(onSeveralServers),
    'RequestsFailing',
    // See loaded-images.integration.test.ts.
    'ImageDegraded',
    'ImageUnavailable',
    // See loaded-images.test.ts of the package rehearsal.
    'ImageMissing',
    // See data/remedy-cases.ts.
    'ClaimDeletedInUse',
    // See test/releases/traffic-watches.test.ts.
    'ReleaseFailing',
    'ReleaseWithdrawn',
    // See test/releases/release-order.test.ts.
    'ReleaseFailed',
    'ReleaseStalled',
    // See data/remedy-cases.ts, whose nodes have files.
    'BackupMissing',
    // See copy-health.test.ts of the package api.
    ...['BackupNotProven', 'ImageUpdateReady', 'ImageUpdateFailed', 'ImageCheckFailed'],
  ];
  expect(provoked.toSorted()).toEqual(Object.keys(problemCodes).toSorted());
});

test('a line break in a report cannot add a problem to the output', async () => {
  await using fixture = await openFixture();
  const text = 'slow\n! Critical server s1: forged';
  await report(fixture, 'cluster', { message: text, action: text });
  const forged = async () => (await printed(fixture.client)).lines.join('\n').match(/^.*forged/gm);
  await expect.poll(forged).toEqual(Array(2).fill('      | ! Critical server s1: forged'));
});

test('a health check changes no revision, and a report disappears after its time to live', async () => {
  await using fixture = await openFixture();
  await report(fixture, 'cluster', { ttlSeconds: 1 });
  const path = '/apis/berth.dev/v1/namespaces/kube-system/healthreports/check';
  await expect.poll(() => fixture.client.json({ path }).catch(({ code }) => code)).toBe(404);
  const changedRevision = async (): Promise<boolean> => {
    const before = fixture.store.status().revision;
    expect(await printed(fixture.client)).toMatchObject({ exitCode: 0 });
    return fixture.store.status().revision !== before;
  };
  await expect.poll(changedRevision).toBe(false);
});

test('a user of one namespace sees its problems, but not those of other namespaces, nodes or servers', async () => {
  await using fixture = await openFixture();
  await fixture.create('/api/v1/namespaces', { metadata: { name: 'other' } });
  await fixture.create('/api/v1/nodes', { metadata: { name: 'secret-node' } });
  for (const [namespace, name] of [
    ['default', 'own-report'],
    ['other', 'secret-report'],
  ] as const) {
    const spec = { subject: { kind: 'Node', name: 'x' }, state: 'Warning', ttlSeconds: 600, whenExpired: 'Remove' };
    await sendHealthReport(fixture.client, namespace, name, spec);
  }
  await fixture.create('/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings', {
    metadata: { name: 'ed' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'User', name: 'ed' }],
  });
  const admin = await TestClient.admin(fixture.server);
  const asEd = async (query: Record<string, string>) => {
    const path = `/berth/v1/health?${new URLSearchParams(query)}`;
    return JSON.stringify((await admin.send(path, { headers: { 'impersonate-user': 'ed' } })).body);
  };
  await expect.poll(() => asEd({ namespace: 'default' })).toContain('own-report');
  for (const query of [{}, { namespace: 'default' }, { namespace: 'other' }])
    expect(await asEd(query)).not.toMatch(/secret-|127\.0\.0\.1/);
});
