import { type Kind, resources, zoneLabel } from '@berth/api';
import { backupExcludeAnnotation } from '@berth/api/backup';
import type { Assumption } from '@berth/scenario';

const imageOf = (name: string): string => `registry.example/shop/${name}:41`;

export const demoAssumptions: readonly Assumption[] = [
  { image: imageOf('web'), pullMs: 2_000, readyAfterMs: 3_000 },
  { image: imageOf('api'), pullMs: 2_000, readyAfterMs: 5_000 },
];

interface DemoObject {
  readonly kind: Kind;
  readonly object: object;
}

function objectOf(kind: object, name: string, fields: object): DemoObject {
  const known = kind as Kind;
  return { kind: known, object: { apiVersion: known.apiVersion, kind: known.kind, metadata: { name }, ...fields } };
}

const selectorOf = (app: string) => ({ matchLabels: { app } });

function templateOf(app: string, [cpu, memory]: readonly [string, string], more: object = {}, spec: object = {}) {
  const container = {
    name: app,
    image: imageOf(app),
    resources: { requests: { cpu, memory }, limits: { memory } },
    ...more,
  };
  return { metadata: { labels: { app } }, spec: { containers: [container], ...spec } };
}

/** A Deployment that is spread over the zones, with its Service. */
function server(app: string, replicas: number, size: readonly [string, string]): readonly DemoObject[] {
  const spread = {
    maxSkew: 1,
    topologyKey: zoneLabel,
    whenUnsatisfiable: 'ScheduleAnyway',
    labelSelector: selectorOf(app),
  };
  const serving = {
    ports: [{ name: 'http', containerPort: 8080 }],
    readinessProbe: { httpGet: { path: '/healthz', port: 'http' } },
  };
  const template = templateOf(app, size, serving, { topologySpreadConstraints: [spread] });
  return [
    objectOf(resources.deployments, app, { spec: { replicas, selector: selectorOf(app), template } }),
    objectOf(resources.services, app, {
      spec: { selector: { app }, ports: [{ name: 'http', port: 80, targetPort: 'http' }] },
    }),
  ];
}

/** A shop in the namespace `shop`, sized for the cluster. Its database has one replica, so one zone is a single point of failure. */
export function demoObjects(nodeCount: number): readonly DemoObject[] {
  const perNodes = (nodes: number, least: number): number =>
    Math.min(240, Math.max(least, Math.round(nodeCount / nodes)));
  const webReplicas = perNodes(5, 4);
  const claim = {
    metadata: { name: 'data', annotations: { [backupExcludeAnnotation]: 'true' } },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Gi' } } },
  };
  const database = templateOf('db', ['1', '4Gi'], { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
  const report = templateOf('report', ['250m', '256Mi'], {}, { restartPolicy: 'OnFailure' });
  const cpuTarget = {
    type: 'Resource',
    resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 80 } },
  };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
  return [
    objectOf(resources.namespaces, 'shop', {}),
    ...server('web', webReplicas, ['500m', '1Gi']),
    ...server('api', perNodes(12.5, 2), ['1', '2Gi']),
    objectOf(resources.deployments, 'worker', {
      spec: {
        replicas: perNodes(25, 2),
        selector: selectorOf('worker'),
        template: templateOf('worker', ['500m', '3Gi']),
      },
    }),
    objectOf(resources.statefulSets, 'db', {
      spec: {
        replicas: 1,
        serviceName: 'db',
        selector: selectorOf('db'),
        template: database,
        volumeClaimTemplates: [claim],
      },
    }),
    objectOf(resources.services, 'db', { spec: { selector: { app: 'db' }, ports: [{ port: 5432 }] } }),
    objectOf(resources.podDisruptionBudgets, 'web', { spec: { minAvailable: '75%', selector: selectorOf('web') } }),
    objectOf(resources.horizontalPodAutoscalers, 'web', {
      spec: { scaleTargetRef, minReplicas: webReplicas, maxReplicas: 2 * webReplicas, metrics: [cpuTarget] },
    }),
    objectOf(resources.cronJobs, 'report', {
      spec: { schedule: '*/5 * * * *', jobTemplate: { spec: { template: report } } },
    }),
  ];
}
