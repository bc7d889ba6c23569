import { hostnameLabel, type Kind, resources, zoneLabel } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { dockerBehaviorAnnotation } from '@berth/api/stack';
import type { Database, Workload } from './scenario.ts';

export interface Manifest {
  readonly kind: Kind;
  readonly namespace?: string;
  readonly name: string;
  readonly value: object;
}

export const userFinalizer = 'example.com/hold';
/** Services select this label, and workloads do not. */
export const trafficLabel = 'traffic';

const workloadKinds = {
  Deployment: resources.deployments,
  StatefulSet: resources.statefulSets,
  DaemonSet: resources.daemonSets,
  Job: resources.jobs,
} as const;

/** The name of an image says how its program behaves in the simulated engine. */
export function imageOf({ ignoresSigterm, kind, version }: Workload): string {
  if (kind === 'Job') return `job:${version}`;
  return `${ignoresSigterm ? 'slow' : 'app'}:${version}`;
}

export function manifest(
  kind: Kind,
  namespace: string | undefined,
  name: string,
  body: object,
  metadata: object = {},
): Manifest {
  const place = namespace === undefined ? { name } : { namespace, name };
  const value = { apiVersion: kind.apiVersion, kind: kind.kind, metadata: { ...place, ...metadata }, ...body };
  // The round trip drops the fields that are undefined.
  return { kind, ...place, value: JSON.parse(JSON.stringify(value)) as object };
}

/** The objects of a workload, with the workload itself first, so that its pods may have to wait for the others. */
export function manifestsOf(workload: Workload): readonly Manifest[] {
  const { claim, finalizer, kind, minAvailable, name, namespace, secret, service, version } = workload;
  const manifests: Manifest[] = [];
  const add = (of: unknown, body: object, metadata?: object): void =>
    void manifests.push(manifest(of as Kind, namespace, name, body, metadata));
  const labels = { app: name };
  add(workloadKinds[kind], { spec: specOf(workload) }, { annotations: stepsOf(workload) });
  if (secret)
    add(
      resources.secrets,
      { data: { version: btoa(`${version}.${workload.secretVersion ?? 0}`) } },
      finalizer && { finalizers: [userFinalizer] },
    );
  if (claim !== undefined && kind === 'Deployment') add(resources.persistentVolumeClaims, { spec: claimSpec(claim) });
  if (minAvailable !== undefined)
    add(resources.podDisruptionBudgets, { spec: { minAvailable, selector: { matchLabels: labels } } });
  if (service !== undefined) {
    const type = service === 'Headless' ? { clusterIP: 'None' } : { type: service };
    add(resources.services, {
      spec: { ...type, selector: { ...labels, [trafficLabel]: 'on' }, ports: [{ port: 80 }] },
    });
  }
  if (workload.idleSeconds !== undefined) {
    const defaultBackend = { service: { name, port: { number: 80 } } };
    add(resources.horizontalPodAutoscalers, { spec: autoscalerSpec(workload) });
    add(resources.ingresses, { spec: { ingressClassName: 'berth', defaultBackend } });
  }
  return manifests;
}

function autoscalerSpec({ idleSeconds, kind, name }: Workload): object {
  const object = {
    describedObject: { apiVersion: 'v1', kind: 'Service', name },
    metric: { name: ingressMetrics.requestRate },
    target: { type: 'AverageValue', averageValue: '50' },
  };
  return {
    scaleTargetRef: { apiVersion: 'apps/v1', kind, name },
    minReplicas: 0,
    maxReplicas: 2,
    behavior: { scaleDown: { stabilizationWindowSeconds: idleSeconds } },
    metrics: [{ type: 'Object', object }],
  };
}

function stepsOf({ canary }: Workload): object | undefined {
  if (canary === undefined) return undefined;
  return {
    'berth.dev/upgrade-domains': zoneLabel,
    'berth.dev/auto-rollback': '5s',
    'berth.dev/canary': canary || undefined,
  };
}

function claimSpec(accessMode: string): object {
  return { accessModes: [accessMode], resources: { requests: { storage: '1Gi' } } };
}

function claimsOf(database: Database | undefined): readonly { readonly name: string; readonly annotations?: object }[] {
  if (database === undefined) return [{ name: 'data' }];
  const { failover, pauseSeconds } = database;
  const annotations = {
    'berth.dev/standby-interval': '10s',
    'berth.dev/standby-pause': pauseSeconds && `${pauseSeconds}s`,
    'berth.dev/failover-after': failover === 'manual' ? undefined : '30s',
  };
  return [
    { name: 'data', annotations },
    { name: 'wal', ...(failover !== 'incomplete' && { annotations }) },
  ];
}

/** The simulated engine reads the commands. */
function hooksOf({ database }: Workload): object | undefined {
  return (
    database?.hooks && {
      'pre-backup.berth.dev/main': JSON.stringify(['freeze']),
      'post-backup.berth.dev/main': JSON.stringify(['thaw', database.hooks]),
      'berth.dev/backup-hook-timeout-seconds': '5',
    }
  );
}

function specOf(workload: Workload): object {
  const { bounds, claim, deletesClaims, deletesScaledClaims, name, parallel, recreate, replicas } = workload;
  const template = {
    metadata: {
      labels: { app: name, [trafficLabel]: 'on' },
      annotations: workload.behavesAsDocker
        ? { ...hooksOf(workload), [dockerBehaviorAnnotation]: 'true' }
        : hooksOf(workload),
    },
    spec: podSpec(workload),
  };
  const selected = { selector: { matchLabels: { app: name } }, template, minReadySeconds: workload.minReadySeconds };
  const policy = (deletes: true | undefined): string => (deletes ? 'Delete' : 'Retain');
  const specs: Record<Workload['kind'], object> = {
    Deployment: { ...selected, replicas, strategy: recreate ? { type: 'Recreate' } : { rollingUpdate: bounds } },
    StatefulSet: {
      ...selected,
      replicas,
      serviceName: name,
      podManagementPolicy: parallel ? 'Parallel' : 'OrderedReady',
      volumeClaimTemplates:
        claim && claimsOf(workload.database).map((metadata) => ({ metadata, spec: claimSpec(claim) })),
      persistentVolumeClaimRetentionPolicy: {
        whenDeleted: policy(deletesClaims),
        whenScaled: policy(deletesScaledClaims),
      },
    },
    DaemonSet: selected,
    Job: {
      template,
      completions: replicas,
      completionMode: workload.indexed && 'Indexed',
      parallelism: 2,
      backoffLimit: 100,
    },
  };
  return specs[workload.kind];
}

/** The simulated engine reads the commands. */
function probesOf({ hasFlakyProbes, probe }: Workload): object {
  const run = (failureThreshold: number, ...command: string[]) => ({
    exec: { command },
    periodSeconds: 1,
    failureThreshold,
  });
  if (probe === undefined) return {};
  if (hasFlakyProbes === undefined) return { readinessProbe: run(1, 'ready') };
  return { readinessProbe: run(2, 'ready', 'flaky'), livenessProbe: run(2, 'alive', 'flaky') };
}

function podSpec(workload: Workload): object {
  const { claim, cpuMillis, hostPort, kind, name, secret, tolerationSeconds, zone } = workload;
  const volumes = [
    ...(secret ? [{ name: 'secret', secret: { secretName: name } }] : []),
    ...(claim !== undefined && kind === 'Deployment'
      ? [{ name: 'data', persistentVolumeClaim: { claimName: name } }]
      : []),
  ];
  const main = {
    name: 'main',
    image: imageOf(workload),
    resources: { requests: { cpu: `${cpuMillis}m` } },
    ports: [{ containerPort: 80, hostPort }],
    ...probesOf(workload),
    volumeMounts: claim && claimsOf(workload.database).map((each) => ({ name: each.name, mountPath: `/${each.name}` })),
  };
  const apart = { topologyKey: hostnameLabel, labelSelector: { matchLabels: { app: name } } };
  return {
    restartPolicy: kind === 'Job' ? 'Never' : 'Always',
    terminationGracePeriodSeconds: 2,
    automountServiceAccountToken: false,
    initContainers: workload.initContainer && [{ name: 'init', image: 'init:1' }],
    containers: [main, ...(workload.secondContainer ? [{ name: 'second', image: 'app:1' }] : [])],
    volumes,
    nodeSelector: zone && { [zoneLabel]: zone },
    affinity: workload.onePerNode && { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] } },
    tolerations: (tolerationSeconds ?? workload.staysOnLostNode) && [
      { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute', tolerationSeconds },
    ],
  };
}
