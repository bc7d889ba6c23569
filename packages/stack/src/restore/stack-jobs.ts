import type { Job } from '@berth/api';
import type { ComparedObject } from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import { patchForRestore } from '@berth/client';
import { stackLabel } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackNameOf } from '../releases/later-workloads.ts';
import { objectPath, type TargetRestoration } from './restoration.ts';

/**
 * Stops the completed Jobs of the stacks whose `claims` get other data, which makes the next deploy run them again. The
 * Jobs among the `restored` objects belong to that data.
 */
export async function stopCompletedJobs(
  { client, terminal }: Pick<DeployContext, 'client' | 'terminal'>,
  claims: readonly { readonly past: ComparedObject; readonly target: { readonly namespace?: string | undefined } }[],
  restored: readonly TargetRestoration[],
): Promise<void> {
  for (const [namespace, own] of Map.groupBy(claims, ({ target }) => target.namespace))
    for (const stack of new Set(own.flatMap(({ past }) => stackNameOf(past) ?? [])))
      try {
        const jobs = `/apis/batch/v1/namespaces/${namespace}/jobs`;
        const query = { labelSelector: `${stackLabel}=${stack}` };
        const { items } = await client.json<{ readonly items: readonly Job[] }>({ path: jobs, query });
        for (const { metadata, status } of items) {
          const path = `${jobs}/${metadata.name}`;
          if (status?.completionTime === undefined || restored.some(({ target }) => objectPath(target) === path))
            continue;
          await patchForRestore(client, path, { metadata: { uid: metadata.uid }, spec: { parallelism: 0 } });
          terminal.line(
            `job/${metadata.name} has completed on other data: the next "berth stack deploy" runs it again`,
          );
        }
      } catch (error) {
        if (!(error instanceof ApiFailure)) throw error;
        terminal.error(
          `Warning: the Jobs of stack ${stack} run on the restored data only with "berth stack deploy --force-recreate": ${error.line}`,
        );
      }
}
