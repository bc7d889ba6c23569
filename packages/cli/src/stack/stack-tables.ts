import { formatAge, podSummary, resources, type Service } from '@berth/api';
import { pathOf } from '@berth/client';
import {
  type LiveService,
  liveServices,
  objectsOf,
  resourceOf,
  type StackObject,
  selectorOf,
  serviceLabel,
  serviceState,
  stackLabel,
  type Workload,
} from '@berth/compose';
import { isForbidden } from '../image/node-images.ts';
import { cellText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import type { StackContext } from './stack-context.ts';

type ListContext = Pick<StackContext, 'client' | 'terminal' | 'world'>;

/** `berth stack ls`: the stacks of one namespace or of the cluster. A user who may not list all namespaces gets that of the current context. */
export async function listStacks(
  { client, terminal }: ListContext,
  flags: { readonly namespace?: string } = {},
): Promise<number> {
  const workloadsIn = async (namespace: string | undefined): Promise<readonly StackObject[]> => {
    const lists = [resources.deployments, resources.daemonSets, resources.jobs].map((kind) =>
      client.json<{ readonly items: readonly StackObject[] }>({
        path: pathOf(resourceOf(kind), namespace),
        query: { labelSelector: stackLabel },
      }),
    );
    return (await Promise.all(lists)).flatMap(({ items }) => items);
  };
  const workloads = await workloadsIn(flags.namespace).catch((error: unknown) => {
    if (flags.namespace !== undefined || !isForbidden(error)) throw error;
    return workloadsIn(client.namespace);
  });
  const places = new Map<string, { readonly stack: string; readonly namespace: string }>();
  for (const { metadata } of workloads) {
    const [stack = '', namespace = ''] = [metadata.labels?.[stackLabel], metadata.namespace];
    places.set(`${namespace}/${stack}`, { stack, namespace });
  }
  if (places.size === 0) {
    terminal.error('No stacks found');
    return 0;
  }
  const rows = [...places]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(async ([, { namespace, stack }]) => {
      const states = [...(await liveServices({ client, namespace, stack })).values()].map(stateOf);
      const ready = states.filter(({ phase }) => phase === 'ready').length;
      return [stack, namespace, `${ready}/${states.length}`];
    });
  for (const line of formatTable([['NAME', 'NAMESPACE', 'SERVICES READY'], ...(await Promise.all(rows))]))
    terminal.line(line);
  return 0;
}

/** `berth stack ps`: lists the services of a stack with their replicas and ports. Exit code 1 if one is not ready. */
export async function showStack(context: StackContext): Promise<number> {
  const { stack, terminal, world } = context;
  const services = await liveServices(context);
  if (services.size === 0) throw new Error(`there is no stack ${stack} in the namespace ${context.namespace}`);
  const published = await objectsOf<StackObject & Service>(context, resources.services, selectorOf(stack));
  const rows = [...services].map(([name, live]) => {
    const { note, phase } = stateOf(live);
    const image = live.workload.spec.template.spec?.containers.map((container) => container.image).join(', ') ?? '';
    return [name, phase, note, portsOf(live.workload, published), image].map(cellText);
  });
  for (const line of formatTable([['SERVICE', 'STATE', 'COPIES', 'PORTS', 'IMAGE'], ...rows])) terminal.line(line);
  const podRows = [...services].flatMap(([name, { allPods }]) =>
    allPods.map((pod) => {
      const { ready, restarts, status, total } = podSummary(pod);
      const age = formatAge(pod.metadata.creationTimestamp ?? '', world.clock.wallMs());
      return [
        name,
        pod.metadata.name ?? '',
        status,
        `${ready}/${total}`,
        String(restarts),
        pod.spec.nodeName ?? '<none>',
        age,
      ].map(cellText);
    }),
  );
  terminal.line();
  for (const line of formatTable([['SERVICE', 'POD', 'STATUS', 'READY', 'RESTARTS', 'NODE', 'AGE'], ...podRows]))
    terminal.line(line);
  return [...services.values()].every((live) => stateOf(live).phase === 'ready') ? 0 : 1;
}

function stateOf({ pods, workload }: LiveService): ReturnType<typeof serviceState> {
  return serviceState(workload, pods);
}

function portsOf({ metadata, spec: { template } }: Workload, published: readonly (StackObject & Service)[]): string {
  const everywhere = published
    .filter(({ spec }) => spec.selector?.[serviceLabel] === metadata.name)
    .filter(({ spec }) => ['LoadBalancer', 'NodePort'].includes(spec.type ?? ''))
    .flatMap(({ spec }) =>
      (spec.ports ?? []).map(
        ({ nodePort, port, targetPort }) => `${spec.type === 'NodePort' ? nodePort : port}→${targetPort}`,
      ),
    );
  const onOwnNode = (template.spec?.containers ?? [])
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ containerPort, hostIP, hostPort }) =>
      hostPort === undefined ? [] : [`${hostIP === undefined ? '' : `${hostIP}:`}${hostPort}→${containerPort}`],
    );
  return [...everywhere, ...onOwnNode].join(', ');
}
