import { type ApiObject, resources } from '@berth/api';
import { type ArchivedNamespace, archiveSection } from '@berth/api/archive';
import { stackLabel } from '@berth/api/stack';
import type { OpenSectionProvider } from '../sections/section-provider.ts';
import { archivedParts, logTargets } from './archived-parts.ts';

const { backups, backupSchedules, backupTargets, deployments, persistentVolumeClaims, persistentVolumes } = resources;
const inputs = [backups, backupSchedules, backupTargets, persistentVolumeClaims, persistentVolumes].map(
  ({ resource }) => resource,
);

const isOfStack = (object: ApiObject | undefined): boolean => object?.metadata.labels?.[stackLabel] !== undefined;

/** Tells each node which of its data belongs to stacks. */
export const archiveProvider: OpenSectionProvider = ({ cache }) => ({
  section: archiveSection,
  concerns: ({ after, before, resource }) =>
    resource === deployments.resource
      ? [before, after].some(isOfStack) && before?.metadata.generation !== after?.metadata.generation
      : inputs.includes(resource),
  build() {
    const byNode = new Map<string, Map<string, ArchivedNamespace>>();
    const ofStacks = cache.of(deployments).list().filter(isOfStack);
    for (const namespace of new Set(ofStacks.map(({ metadata }) => metadata.namespace ?? ''))) {
      const { uid } = cache.of(resources.namespaces).get(namespace)?.metadata ?? {};
      const all = archivedParts(cache, namespace);
      if (uid === undefined || all.length === 0) continue;
      const targets = logTargets(cache, namespace);
      for (const [nodeName, own] of Map.groupBy(all, (part) => part.nodeName)) {
        const parts = own.map(({ createdMs: _createdMs, nodeName: _nodeName, stacks: _stacks, ...part }) => part);
        byNode.getOrInsert(nodeName, new Map()).set(namespace, { uid, parts, targets });
      }
    }
    return (nodeName) => byNode.get(nodeName) ?? new Map();
  },
});
