import type { ApiObject, Ingress, NetworkPolicy, ServicePort } from '@berth/api';
import { portIndexLabel, portIndexOf, targetPortsAnnotation } from '@berth/api/rollout';
import { podOf, valuesAt } from '@berth/client';
import { appliedTemplate } from './cluster-facts.ts';
import { policyName, portRanges } from './network-policies.ts';
import { type PortUse, portUses, predecessors } from './port-uses.ts';
import { isLoopback } from './ports.ts';
import { templateOf } from './workload-template.ts';
import { type Workload, withTemplate } from './workloads.ts';

/** A workload, and the shared objects of its stack. */
export interface WorkloadObjects {
  readonly workload: Workload;
  readonly shared: readonly ApiObject[];
}

interface ContinuedUse extends PortUse {
  readonly before: PortUse | undefined;
}

/**
 * Lets each revision of a workload keep its container ports. Every combination of ports that was deployed has an index,
 * which its pods carry as a label, and the Services list their target ports by index. The first combination needs
 * neither, so nothing is added until a port changes.
 */
export function withRevisionPorts(wanted: WorkloadObjects, deployed: WorkloadObjects): WorkloadObjects {
  const { name = '' } = wanted.workload.metadata;
  const usesIn = ({ shared, workload }: WorkloadObjects) => portUses(name, templateOf(workload), shared);
  const [own, earlier] = [usesIn(wanted), usesIn(deployed)];
  const before = predecessors(own, earlier);
  const portAt = (use: PortUse, at: number): number => {
    const { recorded, target } = before.get(use) ?? use;
    return recorded[at] ?? target;
  };
  const current = portIndexOf(templateOf(deployed.workload).metadata);
  const count = earlier.reduce((most, { recorded }) => Math.max(most, recorded.length), current + 1);
  const known = Array.from({ length: count }, (_, at) => at);
  const index = [current, ...known].find((at) => own.every((use) => portAt(use, at) === use.target)) ?? count;
  const continued = own.map((use) => {
    const recorded = known.map((at) => portAt(use, at)).toSpliced(index, 1, use.target);
    return { ...use, before: before.get(use), recorded: new Set(recorded).size > 1 ? recorded : [] };
  });
  const uses = [...Map.groupBy(continued, ({ owner }) => owner)].flatMap(([{ metadata }, same]) =>
    withLastingNumbers(
      same,
      earlier.filter(({ owner }) => owner.metadata.name === metadata.name),
    ),
  );
  const shared = wanted.shared.flatMap((object) => {
    if (object.kind === 'Ingress') return withBackendPorts(object as Ingress, uses);
    const isPolicy = object.kind === 'NetworkPolicy' && object.metadata.name === policyName(name);
    // These come first, so that a port is never closed for a moment.
    const policies = isPolicy ? revisionPolicies(object as NetworkPolicy, uses) : [];
    return [
      ...policies,
      withRecord(
        object,
        uses.filter(({ owner }) => owner === object),
      ),
    ];
  });
  return { shared, workload: withIndex(wanted.workload, index, deployed.workload) };
}

/** The objects without the indexes of `withRevisionPorts`, which do not cover the revisions that were deployed since. */
export function withoutRevisionPorts(objects: readonly ApiObject[]): readonly ApiObject[] {
  return objects.flatMap((object): ApiObject | [] => {
    if (valuesAt(object, 'spec.podSelector.matchExpressions.key').includes(portIndexLabel)) return [];
    if (podOf(object) !== undefined)
      return withTemplate(object as Workload, ({ metadata, ...rest }) => {
        const { [portIndexLabel]: _index, ...labels } = metadata?.labels ?? {};
        return { ...rest, metadata: { ...metadata, labels } };
      });
    const { annotations: { [targetPortsAnnotation]: _ports, ...annotations } = {}, ...metadata } = object.metadata;
    return { ...object, metadata: { ...metadata, ...(Object.keys(annotations).length > 0 && { annotations }) } };
  });
}

/** Routes and node ports are tied to a port of their Service, so its number stays when the container port changes. */
function withLastingNumbers(uses: readonly ContinuedUse[], deployed: readonly PortUse[]): readonly PortUse[] {
  const reserved = new Set(deployed.map(({ port, protocol }) => `${protocol} ${port.port}`));
  const holders = new Map<string, string>();
  const numbers = new Map<PortUse, number>();
  // Unchanged uses choose first, and new ones last.
  const rank = ({ address, before, target }: ContinuedUse): number =>
    before?.address === address ? Number(before.target !== target) : 2;
  for (const use of uses.toSorted((one, other) => rank(one) - rank(other))) {
    const { before, protocol, recorded, target, type } = use;
    if (type !== 'route' && type !== 'NodePort') continue;
    const [holder, kept] = [`${target} ${recorded}`, deployed.find((each) => each === before)?.port.port];
    const isFree = (number: number): boolean => {
      const key = `${protocol} ${number}`;
      return holders.has(key) ? holders.get(key) === holder : number === kept || !reserved.has(key);
    };
    let number = kept !== undefined && isFree(kept) ? kept : target;
    while (!isFree(number)) number = (number % 65_535) + 1;
    holders.set(`${protocol} ${number}`, holder);
    numbers.set(use, number);
  }
  return uses.map((use) => {
    const port = numbers.get(use) ?? use.port.port;
    if (port === use.port.port) return use;
    const name = `${use.port.name}`.replace(/\d+$/, String(port));
    return { ...use, port: { ...use.port, name, port, targetPort: use.target } };
  });
}

function withRecord(object: ApiObject, uses: readonly PortUse[]): ApiObject {
  if (uses.length === 0) return object;
  const lists = uses.flatMap(({ port, recorded }) => (recorded.length > 0 ? [[port.name, recorded]] : []));
  const { metadata, spec } = object as ApiObject & { readonly spec: object };
  const annotations = { ...metadata.annotations, [targetPortsAnnotation]: JSON.stringify(Object.fromEntries(lists)) };
  const ports: readonly ServicePort[] = [...new Map(uses.map(({ port }) => [port.name, port])).values()];
  return {
    ...object,
    ...(lists.length > 0 && { metadata: { ...metadata, annotations } }),
    ...(object.kind === 'Service' && { spec: { ...spec, ports } }),
  };
}

function withBackendPorts(ingress: Ingress, uses: readonly PortUse[]): Ingress {
  const rules = (ingress.spec?.rules ?? []).map((rule) => {
    const paths = (rule.http?.paths ?? []).map((path) => {
      const use = uses.find(({ route }) => route?.backend === path.backend);
      if (use === undefined) return path;
      return {
        ...path,
        backend: { service: { name: use.owner.metadata.name ?? '', port: { number: use.port.port } } },
      };
    });
    return { ...rule, http: { paths } };
  });
  return { ...ingress, spec: { ...ingress.spec, rules } };
}

/** The service's policy opens the ports of the file. These open an earlier port, only on the pods that publish it. */
function revisionPolicies(policy: NetworkPolicy, uses: readonly PortUse[]): readonly NetworkPolicy[] {
  const ports = uses.flatMap(({ port, protocol, recorded, type }) =>
    type === 'route' || isLoopback(port.name ?? '')
      ? []
      : recorded.map((target, at) => ({ at: String(at), protocol, target })),
  );
  const byIndex = Map.groupBy(ports, ({ at }) => at);
  return [...byIndex].map(([at, own]) => {
    const term =
      at === '0' ? { operator: 'NotIn', values: [...byIndex.keys()].slice(1) } : { operator: 'In', values: [at] };
    const podSelector = { ...policy.spec?.podSelector, matchExpressions: [{ key: portIndexLabel, ...term }] };
    const metadata = { ...policy.metadata, name: `${policy.metadata.name}.${at}` };
    return {
      ...policy,
      metadata,
      spec: { podSelector, policyTypes: ['Ingress'], ingress: [{ ports: portRanges(own) }] },
    };
  });
}

function withIndex(workload: Workload, index: number, deployed: Workload): Workload {
  const [live, applied] = [templateOf(deployed), appliedTemplate(deployed)].map(
    (template) => template?.metadata?.labels?.[portIndexLabel],
  );
  // An apply does not remove a label that `rollout undo` has brought back, so that one is overwritten.
  const staysLabelled = live === '0' || (live !== undefined && applied === undefined);
  if (index === 0 && !staysLabelled) return workload;
  return withTemplate(workload, ({ metadata, ...rest }) => ({
    ...rest,
    metadata: { ...metadata, labels: { ...metadata?.labels, [portIndexLabel]: String(index) } },
  }));
}
