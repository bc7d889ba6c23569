import { formatTime } from '@berth/api';
import { type ControllerSettings, defaultTimings } from '../../../packages/controllers/src/index.ts';
import type { Condition, FakeCluster, Loose } from './fake-cluster.ts';

export const settings: ControllerSettings = {
  ...defaultTimings,
  rootCaPem: '-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n',
  kubernetesServiceIp: '10.96.0.1',
  serviceCidr: '10.96.0.0/16',
};

const template = {
  metadata: { labels: { app: 'web' } },
  spec: { containers: [{ name: 'web', image: 'web:1' }] },
};

export function replicaSet(name: string, replicas: number, spec: object = {}): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: { name, namespace: 'default' },
    spec: { replicas, selector: { matchLabels: { app: 'web' } }, template, ...spec },
  };
}

export function deployment(replicas: number, spec: object = {}): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'default' },
    spec: {
      replicas,
      selector: { matchLabels: { app: 'web' } },
      template,
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%', maxUnavailable: '25%' } },
      revisionHistoryLimit: 10,
      progressDeadlineSeconds: 600,
      ...spec,
    },
  };
}

export function pod(
  name: string,
  given: { metadata?: object; spec?: object; status?: object } = {},
): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', ...given.metadata },
    spec: { containers: [{ name: 'web', image: 'web:1' }], ...given.spec },
    ...(given.status === undefined ? {} : { status: given.status }),
  };
}

export function node(
  name: string,
  given: { metadata?: object; spec?: object } = {},
): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, ...given.metadata },
    spec: { ...given.spec },
    status: { conditions: [{ type: 'Ready', status: 'True', reason: 'AgentReady' }] },
  };
}

export function namespace(name: string): Readonly<Record<string, unknown>> {
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name }, spec: { finalizers: ['kubernetes'] } };
}

/** What an agent reports of a pod that serves. */
export function readyStatus(since: string, ip = '10.244.0.9'): object {
  return {
    phase: 'Running',
    podIP: ip,
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: since }],
  };
}

export function makeReady(cluster: FakeCluster, name: string, nodeName = 'n1'): void {
  const key = `default/${name}`;
  if (cluster.at('pods', key).spec.nodeName === undefined) {
    cluster.edit('pods', key, ({ spec }) => ({ spec: { ...spec, nodeName } }));
  }
  cluster.editStatus('pods', key, readyStatus(formatTime(cluster.now.wallMs)));
}

export function namesOf(objects: readonly Loose[]): readonly string[] {
  return objects.map(({ metadata }) => metadata.name);
}

export function condition(object: Loose, type: string): Condition | undefined {
  return object.status?.conditions?.find((found) => found.type === type);
}
