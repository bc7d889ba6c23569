// Serves 0.2.0, whose servers and agents do not know `hostnameOverride`.

import type { PodTemplateSpec } from '@berth/api';
import { ApiFailure, type JsonClient } from '@berth/client';
import { templateOf } from '../convert/workload-template.ts';
import { type Workload, withTemplate } from '../convert/workloads.ts';

interface Context {
  readonly client: JsonClient;
  readonly namespace: string;
  readonly terminal: { error(text: string): void };
}

/** Leaves out a new full host name while the cluster does not support it. */
export async function withUsableHostName(
  context: Context,
  workload: Workload,
  deployed: Workload | undefined,
): Promise<Workload> {
  const name = templateOf(workload).spec?.hostnameOverride;
  const isNew = name !== undefined && name !== (deployed && templateOf(deployed).spec?.hostnameOverride);
  if (!isNew || !(await rejectsOverride(context, workload))) return workload;
  context.terminal.error(
    `Warning: the service ${workload.metadata.name} gets the host name ${name} only with its first change after all servers and agents are upgraded`,
  );
  return withTemplate(workload, withShortHostName);
}

export function withShortHostName(template: PodTemplateSpec): PodTemplateSpec {
  const { hostnameOverride: _, ...spec } = template.spec ?? { containers: [] };
  return { ...template, spec };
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
