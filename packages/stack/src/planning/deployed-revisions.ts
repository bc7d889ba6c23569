import { type ApiObject, resources, type Service } from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import {
  appliedTemplate,
  routedPortsOf,
  type Stack,
  type StackService,
  serviceLabel,
  withDeployedOwners,
  withRevisionPorts,
  withRoutedPorts,
} from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { objectsOf } from '../cluster/stack-objects.ts';
import { selectorOf } from '../cluster/stack-scope.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { withUnchangedTemplates } from '../migrations/unchanged-templates.ts';
import { withDeployedPortProbes, withUpdatedPorts } from './port-probes.ts';

type Plan = Pick<Stack, 'services' | 'shared'> & {
  readonly live: ReadonlyMap<string, LiveService>;
  readonly forceRecreate: boolean;
};

/** Adapts a plan with finished pod templates to the revisions in the cluster, so that these keep serving. */
export async function withDeployedRevisions<T extends Plan>(context: DeployContext, plan: T): Promise<T> {
  const kinds = plan.live.size === 0 ? [] : [resources.services, resources.ingresses, resources.networkPolicies];
  const lists = kinds.map((kind) => objectsOf(context, kind, selectorOf(context.stack)).catch(noneIfForbidden));
  const present = (await Promise.all(lists)).flat();
  const adapted: StackService[] = [];
  let { shared } = plan;
  for (const service of plan.services) {
    let { workload } = service;
    const live = plan.live.get(workload.metadata.name ?? '');
    if (live) ({ shared, workload } = withRevisionPorts({ workload, shared }, { ...live, shared: present }));
    if (live && !plan.forceRecreate)
      workload = withDeployedOwners(
        withRoutedPorts(workload, routedPortsOf(appliedTemplate(live.workload))),
        live.workload,
      );
    if (live && !plan.forceRecreate) workload = withDeployedPortProbes(workload, live);
    adapted.push({ ...service, workload });
  }
  const compared = plan.forceRecreate
    ? adapted
    : withUnchangedTemplates(context, { services: adapted, shared }, { workloads: plan.live, shared: present });
  const services = compared.map((each, index) => {
    const { workload: wanted } = plan.services[index] ?? each;
    return { ...each, workload: withUpdatedPorts(each.workload, wanted, plan.live.get(wanted.metadata.name ?? '')) };
  });
  return { ...plan, shared: shared.map((object) => withRunningPorts(object, present, plan)), services };
}

/** With `endpoint_mode: vip`, clients name the container port, and reach it only while the Service lists it. */
function withRunningPorts(object: ApiObject, present: readonly ApiObject[], { live }: Plan): ApiObject {
  const { metadata, spec } = object as Service;
  if (object.kind !== 'Service' || (spec.type ?? spec.clusterIP) !== undefined) return object;
  const running = (live.get(spec.selector?.[serviceLabel] ?? '')?.allPods ?? [])
    .flatMap((pod) => pod.spec.containers.flatMap(({ ports = [] }) => ports))
    .map(({ containerPort, protocol }) => `${protocol}-${containerPort}`.toLowerCase());
  const missing = new Set(running).difference(new Set(spec.ports?.map(({ name }) => name)));
  const before = present.find(
    (each): each is Service => each.kind === 'Service' && each.metadata.name === metadata.name,
  );
  const kept = before?.spec.ports?.filter(({ name = '' }) => missing.has(name)) ?? [];
  return { ...object, spec: { ...spec, ports: [...(spec.ports ?? []), ...kept] } } as Service;
}
