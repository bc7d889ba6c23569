// What a workload needs so that its updates fail no request through the ingress.
import type { ApiObject, Container, Ingress, PodTemplateSpec, Service } from '@berth/api';
import { holdRequestsAnnotation, holdSecondsMax } from '@berth/api/autoscaling';
import { routedPortsAnnotation } from '@berth/api/stack';
import { startPeriodOf } from './health.ts';
import { objectName, serviceLabel } from './object-parts.ts';
import type { PodGroup } from './pods.ts';
import { templateOf } from './workload-template.ts';
import { type Workload, withContainers, withTemplate } from './workloads.ts';

/** A deploy fails if a routed port accepts no connection for this long, unless `healthcheck.start_period` is set. */
const portWaitSeconds = 120;

/** A Service that an Ingress leads to. */
export interface Backend {
  readonly name: string;
  /** The container of the Compose service that has the route. */
  readonly container: string | undefined;
  /** The port of its first route. */
  readonly targetPort: number | string;
}

/** `objects` has the stack's Ingresses and Services. */
export function backendsOf(workloadName: string, objects: readonly ApiObject[]): readonly Backend[] {
  const references = objects
    .flatMap((object) => (object.kind === 'Ingress' ? ((object as Ingress).spec?.rules ?? []) : []))
    .flatMap(({ http }) => http?.paths.flatMap(({ backend }) => backend.service ?? []) ?? []);
  return objects.flatMap((object) => {
    const { metadata, spec } = object as Service;
    if (object.kind !== 'Service' || spec.selector?.[serviceLabel] !== workloadName) return [];
    const port = references.find(({ name }) => name === metadata.name)?.port?.number;
    const targetPort = spec.ports?.find((each) => each.port === port)?.targetPort ?? port;
    if (targetPort === undefined) return [];
    return { name: metadata.name ?? '', container: metadata.labels?.[serviceLabel], targetPort };
  });
}

/**
 * The proxy holds the requests of a routed workload until a pod is ready. So a container without a health check gets a
 * startup probe for its port. A health check usually calls `localhost`, so the agent then tries the port as well.
 */
export function withHeldRequests(
  workload: Workload,
  { main, members }: PodGroup,
  backends: readonly Backend[],
): Workload {
  if (backends.length === 0 || workload.kind === 'Job' || workload.kind === 'CronJob') return workload;
  const probed = (container: Container): Container => {
    const port = backends.find((each) => each.container === container.name)?.targetPort;
    if (port === undefined || container.readinessProbe !== undefined) return container;
    const service = [main, ...members].find(({ name }) => objectName(name) === container.name);
    const startSeconds = service && startPeriodOf(service.fields);
    const failureThreshold = startSeconds || portWaitSeconds;
    return { ...container, startupProbe: { tcpSocket: { port }, periodSeconds: 1, failureThreshold } };
  };
  const annotations = { [holdRequestsAnnotation]: 'true', ...workload.metadata.annotations };
  const stopsFirst = workload.kind === 'Deployment' && workload.spec.strategy?.type === 'Recreate';
  for (const { fields } of stopsFirst && annotations[holdRequestsAnnotation] === 'true' ? [main, ...members] : [])
    if ((fields.seconds('stop_grace_period') ?? 0) >= holdSecondsMax)
      fields.warn(
        'stop_grace_period',
        `requests wait at most ${holdSecondsMax} s for the next replica, and get 503 if the old one uses this much time to stop; make the program exit sooner, or shorten this time`,
      );
  const checked = (templateOf(workload).spec?.containers ?? []).flatMap(({ name, startupProbe }) => {
    const port = backends.find((each) => each.container === name)?.targetPort;
    return startupProbe?.exec && typeof port === 'number' ? `${name}=${port}` : [];
  });
  const acceptsErrors = main.fields.fields('deploy')?.fields('update_config')?.text('failure_action') === 'continue';
  const held = withContainers({ ...workload, metadata: { ...workload.metadata, annotations } }, probed);
  return withRoutedPorts(held, acceptsErrors ? undefined : checked.join());
}

export function withRoutedPorts(workload: Workload, ports: string | undefined): Workload {
  if ((ports || undefined) === routedPortsOf(templateOf(workload))) return workload;
  return withTemplate(workload, ({ metadata, ...rest }) => {
    const { [routedPortsAnnotation]: _earlier, ...others } = metadata?.annotations ?? {};
    return {
      ...rest,
      metadata: { ...metadata, annotations: { ...others, ...(ports && { [routedPortsAnnotation]: ports }) } },
    };
  });
}

export function routedPortsOf(template: PodTemplateSpec | undefined): string | undefined {
  return template?.metadata?.annotations?.[routedPortsAnnotation];
}

/** The probes of a health check always run a command. */
export function withoutPortProbes(workload: Workload): Workload {
  return withContainers(workload, ({ startupProbe, ...container }) => ({
    ...container,
    ...(startupProbe?.exec && { startupProbe }),
  }));
}
