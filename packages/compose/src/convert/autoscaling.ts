import type { Container, HorizontalPodAutoscaler, MetricSpec } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import type { Fields } from '../document/fields.ts';
import { type Conversion, metadataOf, objectName } from './object-parts.ts';
import type { PodGroup } from './pods.ts';
import type { Backend } from './routed-workloads.ts';
import { templateOf } from './workload-template.ts';
import { autoscaleKey, type Workload, withContainers } from './workloads.ts';

const keys = ['min', 'max', 'requests', 'cpu', 'idle'];
/** The longest stabilization window of an autoscaler. */
const idleSecondsMax = 3_600;
/** Without `requests`, any number of them asks for one replica. */
const unlimitedRequests = '1M';

/** What the rest of the stack says about a service. */
export interface AutoscaleContext {
  readonly conversion: Conversion;
  readonly backends: readonly Backend[];
  /** The name of a service that waits for this one. */
  dependent(): string | undefined;
}

/** The autoscaler of a service with `x-berth-autoscale`, and its workload without `replicas`. */
export function autoscaled(
  { main, members }: PodGroup,
  workload: Workload,
  { backends, conversion, dependent }: AutoscaleContext,
): { readonly workload: Workload; readonly autoscaler?: HorizontalPodAutoscaler } {
  const { fields, name } = main;
  for (const member of members.filter((each) => each.fields.has(autoscaleKey)))
    member.fields.error(autoscaleKey, `the service runs in the pod of ${name}; set the key there`);
  const given = fields.fields(autoscaleKey);
  if (given === undefined) return { workload };
  if (workload.kind !== 'Deployment') {
    fields.error(
      autoscaleKey,
      `needs a replicated service that keeps running, but this one becomes a ${workload.kind}`,
    );
    return { workload };
  }
  const range = rangeOf(given, fields);
  const metrics = [...requestMetrics(given, range.minReplicas, backends), ...cpuMetrics(given, workload)];
  if (range.minReplicas === 0) checkSleep(given, fields, dependent());
  if (!given.has('requests') && !given.has('cpu') && (range.minReplicas > 0 || range.maxReplicas > 1))
    fields.error(autoscaleKey, 'expected requests or cpu, which decide the number of replicas');
  const idle = given.seconds('idle');
  if (idle !== undefined && idle > idleSecondsMax)
    given.error('idle', `expected at most 1h, got ${given.text('idle')}`);
  const autoscaler: HorizontalPodAutoscaler = {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: metadataOf(conversion, objectName(name), { service: name }),
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: objectName(name) },
      ...range,
      metrics,
      ...(idle !== undefined && { behavior: { scaleDown: { stabilizationWindowSeconds: Math.ceil(idle) } } }),
    },
  };
  const { replicas: _replicas, ...spec } = workload.spec;
  const [backend] = range.minReplicas === 0 ? backends : [];
  return { autoscaler, workload: withEarlyProbes({ ...workload, spec }, fields, backend) };
}

function rangeOf(given: Fields, fields: Fields): { readonly minReplicas: number; readonly maxReplicas: number } {
  for (const name of given.names.filter((each) => !keys.includes(each)))
    given.error(name, `unknown key; expected one of ${keys.join(', ')}`);
  const ignored = `ignored: ${autoscaleKey} decides the number of replicas`;
  if (fields.has('scale')) fields.warn('scale', ignored);
  if (fields.fields('deploy')?.has('replicas') === true) fields.fields('deploy')?.warn('replicas', ignored);
  const [minReplicas = 1, maxReplicas = 1] = [given.whole('min'), given.whole('max')];
  const least = Math.max(1, minReplicas);
  if (minReplicas < 0) given.error('min', `expected 0 or more, got ${minReplicas}`);
  else if (minReplicas > 0 && !given.has('max')) fields.error(autoscaleKey, 'expected max, the most replicas');
  else if (maxReplicas < least) given.error('max', `expected ${least} or more, got ${maxReplicas}`);
  return { minReplicas, maxReplicas };
}

function checkSleep(given: Fields, fields: Fields, dependent: string | undefined): void {
  if (dependent !== undefined)
    given.error('min', `expected 1 or more, because ${dependent} depends on this service and its calls cannot wake it`);
  if (fields.has('ports'))
    fields.warn('ports', 'connections to a published port neither wake the service nor keep it awake');
}

function requestMetrics(given: Fields, minReplicas: number, backends: readonly Backend[]): readonly MetricSpec[] {
  const requests = given.decimal('requests');
  if (requests === undefined && minReplicas !== 0) return [];
  if (requests !== undefined && !(requests >= 0.001 && requests <= 1e6))
    given.error('requests', `expected 0.001 to 1000000 requests per second and replica, got ${given.text('requests')}`);
  if (backends.length === 0)
    given.error(requests === undefined ? 'min' : 'requests', 'needs requests through the ingress; add x-berth-host');
  const averageValue = requests === undefined ? unlimitedRequests : String(Math.round(requests * 1000) / 1000);
  return backends.map(({ name }) => ({
    type: 'Object',
    object: {
      describedObject: { apiVersion: 'v1', kind: 'Service', name },
      metric: { name: ingressMetrics.requestRate },
      target: { type: 'AverageValue', averageValue },
    },
  }));
}

function cpuMetrics(given: Fields, { metadata, spec }: Workload): readonly MetricSpec[] {
  const text = given.text('cpu');
  if (text === undefined) return [];
  const { name: container = '' } = metadata;
  const reserved = templateOf({ spec }).spec?.containers.find(({ name }) => name === container)?.resources?.requests?.[
    'cpu'
  ];
  if (!/^[1-9]\d{0,3}%?$/.test(text))
    given.error('cpu', `expected a percentage of the reserved CPUs, such as 70%, got ${JSON.stringify(text)}`);
  else if ((reserved ?? '0') === '0')
    given.error('cpu', 'is a percentage of deploy.resources.reservations.cpus, which the service does not set');
  const target = { type: 'Utilization', averageUtilization: Number.parseInt(text, 10) } as const;
  return [{ type: 'ContainerResource', containerResource: { name: 'cpu', container, target } }];
}

/** A held request is passed on as soon as the pod is ready, so that must be neither too early nor late. */
function withEarlyProbes(workload: Workload, fields: Fields, backend: Backend | undefined): Workload {
  if (backend === undefined) return workload;
  const hasInterval = fields.fields('healthcheck')?.has('start_interval') === true;
  const probed = (container: Container): Container => {
    const { readinessProbe = { tcpSocket: { port: backend.targetPort } }, startupProbe } = container;
    if (startupProbe === undefined || hasInterval) return { ...container, readinessProbe };
    const { failureThreshold = 1, periodSeconds = 1 } = startupProbe;
    const often = { periodSeconds: 1, failureThreshold: failureThreshold * periodSeconds };
    return { ...container, startupProbe: { ...startupProbe, ...often } };
  };
  return withContainers(workload, (each) => (each.name === workload.metadata.name ? probed(each) : each));
}
