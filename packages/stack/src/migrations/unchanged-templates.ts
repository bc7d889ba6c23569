// Serves 0.3.0, whose pod templates have no annotations for Docker's behavior and no startup probes for routed ports,
// and which did not consider routes when it took a service for a script. Also serves 0.2.0, which had neither
// `hostnameOverride` nor `ownNamesAnnotation`.

import { type ApiObject, deepEqual, type PodTemplateSpec } from '@berth/api';
import { behavesAsDocker, dnsAliasesOf, dockerAnnotationPrefix, ownNamesAnnotation } from '@berth/api/stack';
import {
  appliedTemplate,
  inStartOrder,
  orderAnnotations,
  type Stack,
  type StackService,
  templateOf,
  type Workload,
  withoutPortProbes,
  withPodAnnotations,
  withTemplate,
} from '@berth/compose';

interface DeployedStack {
  /** By workload name. */
  readonly workloads: ReadonlyMap<string, { readonly workload: Workload }>;
  readonly shared: readonly ApiObject[];
}

/**
 * A service keeps the deployed pod template if an earlier release would write that template for the present file. So
 * an upgrade of Berth alone replaces no pod, and the service gets the present behavior with its next change.
 */
export function withUnchangedTemplates(
  { terminal }: { readonly terminal: { error(text: string): void } },
  wanted: Pick<Stack, 'services' | 'shared'>,
  deployed: DeployedStack,
): readonly StackService[] {
  const chosen = new Map<string, Workload>();
  const kept: string[] = [];
  for (const service of inStartOrder(wanted.services)) {
    // The annotations name the kind of each dependency, which may have stayed a Job.
    const order = orderAnnotations(service.waitsFor, (name) => chosen.get(name));
    const workload = withPodAnnotations(service.workload, order);
    const live = deployed.workloads.get(workload.metadata.name ?? '')?.workload;
    // 0.2.0 recorded a full host name only in the DNS aliases.
    const [hasAlias, hadAlias] = [wanted, deployed].map(({ shared }) =>
      shared.some(({ metadata }) => dnsAliasesOf(metadata).includes(templateOf(workload).spec?.hostnameOverride ?? '')),
    );
    const same = live && deployedForm({ ...service, workload }, live, { hasNewName: hasAlias !== hadAlias });
    chosen.set(service.name, same ?? workload);
    if (same !== undefined && same !== workload) kept.push(service.name);
  }
  if (kept.length > 0)
    terminal.error(
      `Warning: these unchanged services keep their pods, and behave as in the earlier release of Berth until their next update: ${kept.join(', ')}. To replace the pods now, run \`berth stack deploy\` with --force-recreate`,
    );
  return wanted.services.map((service) => ({ ...service, workload: chosen.get(service.name) ?? service.workload }));
}

/** The workload in the form of the newest release that writes the template of `live` for it. */
function deployedForm(
  service: StackService,
  live: Workload,
  { hasNewName }: { readonly hasNewName: boolean },
): Workload | undefined {
  const applied = appliedTemplate(live);
  const newest = behavesAsDocker(applied?.metadata) ? service.workload : withoutDockerBehavior(service);
  const short = withTemplate(newest, withShortHostName);
  const oldest = withTemplate(short, (template) => withoutAnnotations(template, (key) => key === ownNamesAnnotation));
  return [newest, ...(hasNewName ? [] : [short, oldest])].find(
    ({ kind, spec }) => kind === live.kind && deepEqual(JSON.parse(JSON.stringify(templateOf({ spec }))), applied),
  );
}

function withShortHostName(template: PodTemplateSpec): PodTemplateSpec {
  const { hostnameOverride: _, ...spec } = template.spec ?? { containers: [] };
  return { ...template, spec };
}

function withoutDockerBehavior({ withoutRoutes, workload }: StackService): Workload {
  const unprobed = withoutPortProbes(workload);
  const template = withoutAnnotations(templateOf(unprobed), (key) => key.startsWith(dockerAnnotationPrefix));
  const guessed = withoutRoutes?.(template);
  if (guessed !== undefined && guessed.kind !== workload.kind) return guessed;
  return withTemplate(workload, () => (guessed ? templateOf(guessed) : template));
}

function withoutAnnotations(template: PodTemplateSpec, isOmitted: (key: string) => boolean): PodTemplateSpec {
  const { annotations = {}, ...metadata } = template.metadata ?? {};
  const others = Object.entries(annotations).filter(([key]) => !isOmitted(key));
  return {
    ...template,
    metadata: { ...metadata, ...(others.length > 0 && { annotations: Object.fromEntries(others) }) },
  };
}
