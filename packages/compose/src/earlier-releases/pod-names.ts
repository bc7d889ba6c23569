// Serves 0.2.0, whose pod templates have neither `hostnameOverride` nor `ownNamesAnnotation`.

import { deepEqual, dnsAliasesOf, ownNamesAnnotation, type PodTemplateSpec } from '@berth/api';
import { ApiFailure, type JsonClient } from '@berth/client';
import { appliedTemplate } from '../convert/cluster-facts.ts';
import type { WorkloadObjects } from '../convert/revision-ports.ts';
import { type Workload, withTemplate } from '../convert/workloads.ts';

interface Context {
  readonly client: JsonClient;
  readonly namespace: string;
  readonly terminal: { error(text: string): void };
}

/** Leaves out the names that would restart an unchanged service, or that the cluster does not support. */
export async function withUsableNames(
  context: Context,
  wanted: WorkloadObjects,
  deployed: WorkloadObjects | undefined,
): Promise<Workload> {
  const { workload } = wanted;
  const { template } = workload.spec;
  const name = template.spec?.hostnameOverride;
  const applied = deployed && appliedTemplate(deployed.workload);
  const reduced = (to: PodTemplateSpec, when: string): Workload => {
    const effects = [
      ...(name === undefined ? [] : [`gets the host name ${name}`]),
      ...(deepEqual(to.metadata, template.metadata) ? [] : ['has its health check answered by its own pod']),
    ];
    if (effects.length > 0)
      context.terminal.error(`Warning: the service ${workload.metadata.name} ${effects.join(' and ')} only ${when}`);
    return withTemplate(workload, () => to);
  };
  const { hostnameOverride: _, ...spec } = template.spec ?? { containers: [] };
  const short = { ...template, spec };
  const isNew = name !== undefined && name !== deployed?.workload.spec.template.spec?.hostnameOverride;
  // The DNS aliases show whether the file had this host name before.
  const [hasAlias, hadAlias] = [wanted, deployed].map((each) =>
    each?.shared.some(({ metadata }) => dnsAliasesOf(metadata).includes(name ?? '')),
  );
  const unchanged = [short, withoutOwnNames(short)].find((each) =>
    deepEqual(JSON.parse(JSON.stringify(each)), applied),
  );
  if (unchanged !== undefined && hasAlias === hadAlias)
    return reduced(unchanged, 'with its next change, because its pods must be replaced for that');
  if (isNew && (await rejectsOverride(context, workload)))
    return reduced(short, 'with its first change after all servers and agents are upgraded');
  return workload;
}

function withoutOwnNames(template: PodTemplateSpec): PodTemplateSpec {
  const { annotations: { [ownNamesAnnotation]: _, ...annotations } = {}, ...metadata } = template.metadata ?? {};
  return { ...template, metadata: { ...metadata, ...(Object.keys(annotations).length > 0 && { annotations }) } };
}

/** Other rejections are left to the validation of the whole stack. */
async function rejectsOverride({ client, namespace }: Context, workload: Workload): Promise<boolean> {
  const path = `/apis/${workload.apiVersion}/namespaces/${namespace}/${workload.kind.toLowerCase()}s`;
  const body = { ...workload, metadata: { generateName: 'trial-' } };
  try {
    await client.json({ method: 'POST', path, query: { dryRun: 'All', fieldValidation: 'Strict' }, body });
    return false;
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    return error.message.includes('hostnameOverride');
  }
}
