import { type PersistentVolumeClaim, resources } from '@berth/api';
import { stackLabel } from '@berth/api/stack';
import type { View, Write } from '../controller.ts';

const { jobs } = resources;

/** The new data of these claims may be older than a migration of their stack. The next deploy runs a stopped Job again. */
export function stoppedJobs(
  switched: readonly { readonly claim: PersistentVolumeClaim }[],
  view: View,
): readonly Write[] {
  const stacks = switched.flatMap(({ claim }) => claim.metadata.labels?.[stackLabel] ?? []);
  return (stacks.length === 0 ? [] : view.of(jobs).list(switched[0]?.claim.metadata.namespace))
    .filter(({ metadata }) => stacks.includes(metadata.labels?.[stackLabel] ?? ''))
    .filter(({ spec, status }) => status?.completionTime !== undefined && spec.parallelism !== 0)
    .map((job) => ({
      kind: 'update',
      resource: jobs.resource,
      object: { ...job, spec: { ...job.spec, parallelism: 0 } },
    }));
}
