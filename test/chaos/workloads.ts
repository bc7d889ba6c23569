import type { Container } from '@berth/api';
import { spreadOver, webDeployment } from '../system/support/manifests.ts';
import { exitingOnSigterm, image } from '../system/support/test-image.ts';

/**
 * Containers of pods with this name may be removed but are never restarted manually, so that Berth has started each of
 * their runs.
 */
export const removalOnly = 'exactly-once';

/** The replica counts of the long-running workloads. The DaemonSet `everywhere` has one pod per node. */
export const replicaCounts: Readonly<Record<'web' | 'store', number>> = { web: 4, store: 2 };

const usual = { image, imagePullPolicy: 'Never' as const };
const idle = exitingOnSigterm('while :; do sleep 3600 & wait $!; done');

function claim(name: string): object {
  return {
    metadata: { name },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Mi' } } },
  };
}

function workload(kind: string, app: string, spec: object, podSpec: object): object {
  const labels = { app };
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 5, ...podSpec } };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name: app },
    spec: { selector: { matchLabels: labels }, template, ...spec },
  };
}

/** Pods with an init container and two containers, and their Service. */
function web(): readonly object[] {
  const side: Container = { ...usual, name: 'side', command: idle };
  const deployment = webDeployment({
    name: 'web',
    replicas: replicaCounts.web,
    spec: {
      initContainers: [{ ...usual, name: 'first', command: ['sh', '-c', 'true'] }],
      topologySpreadConstraints: [spreadOver('kubernetes.io/hostname', 'web')],
    },
  });
  const template = (deployment as { spec: { template: { spec: { containers: Container[] } } } }).spec.template;
  template.spec.containers.push(side);
  const ports = [{ port: 80, targetPort: 'http' }];
  return [
    deployment,
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: { selector: { app: 'web' }, ports } },
  ];
}

/** A container that writes a unique ID to the volume `data` on its first start. */
function namingVolume(name: string): Container {
  const command = exitingOnSigterm(
    'test -s /data/born || cat /proc/sys/kernel/random/uuid > /data/born; while :; do sleep 3600 & wait $!; done',
  );
  return { ...usual, name, command, volumeMounts: [{ name: 'data', mountPath: '/data' }] };
}

function store(): object {
  const containers = [namingVolume('store')];
  return workload(
    'StatefulSet',
    'store',
    { replicas: replicaCounts.store, serviceName: 'store', volumeClaimTemplates: [claim('data')] },
    { containers },
  );
}

/** Writes a line for every run. */
function exactlyOnce(): readonly object[] {
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];
  const command = ['sh', '-c', 'echo ran >> /data/runs'];
  return [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', ...claim(removalOnly) },
    job(removalOnly, {
      containers: [{ ...usual, name: 'job', command, volumeMounts }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: removalOnly } }],
    }),
  ];
}

function job(name: string, podSpec: object): object {
  const template = { metadata: { labels: { app: 'job' } }, spec: { restartPolicy: 'Never', ...podSpec } };
  return { apiVersion: 'batch/v1', kind: 'Job', metadata: { name }, spec: { backoffLimit: 1000, template } };
}

/** A Job that runs for a few seconds, during which faults can hit it. */
export function shortJob(name: string): object {
  return job(name, { containers: [{ ...usual, name: 'job', command: ['sh', '-c', 'sleep 5'] }] });
}

export function workloads(): readonly object[] {
  const everywhere = workload(
    'DaemonSet',
    'everywhere',
    {},
    { containers: [namingVolume('one')], volumes: [{ name: 'data', emptyDir: {} }] },
  );
  return [...web(), store(), everywhere, ...exactlyOnce()];
}
