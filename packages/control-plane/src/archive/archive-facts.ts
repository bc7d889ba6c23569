import { resources } from '@berth/api';
import { archiveSection, partArchiveIn, type StackPart } from '@berth/api/archive';
import type { ObjectCache } from '@berth/registry';
import type { NodeReports } from '../sections/node-reports.ts';
import { archivedParts } from './archived-parts.ts';

/** Each part with the report of the node that has it now. Without `stack`, those of all stacks of the namespace. */
export function reportedParts(
  cache: Pick<ObjectCache, 'of'>,
  reports: Pick<NodeReports, 'get'> | undefined,
  namespace: string,
  stack?: string,
): readonly StackPart[] {
  const { uid = '' } = cache.of(resources.namespaces).get(namespace)?.metadata ?? {};
  return archivedParts(cache, namespace)
    .filter(({ stacks }) => stack === undefined || stacks.includes(stack))
    .map(({ createdMs, name, nodeName }) => {
      const archive = partArchiveIn(reports?.get(archiveSection, nodeName)?.report, uid, name);
      return { name, nodeName, createdMs, ...(archive && { archive }) };
    });
}
