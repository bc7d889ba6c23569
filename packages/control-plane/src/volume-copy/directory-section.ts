import {
  directoryFindingsOf,
  directoryRoles,
  directorySection,
  type PersistentVolume,
  resources,
  type Stored,
  withDirectoryFinding,
} from '@berth/api';
import type { ObjectCache, Registry } from '@berth/registry';
import type { KeyedWorkStatus } from '@berth/world';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const { persistentVolumes } = resources;

/** Sends each node what the stored volumes say about its directories. */
export const directoryProvider: OpenSectionProvider = ({ cache }) => ({
  section: directorySection,
  concerns({ after, before, resource }) {
    if (resource !== persistentVolumes.resource) return false;
    const [was, is] = [before, after].map((each) =>
      JSON.stringify(each ? directoryRoles(each as PersistentVolume) : []),
    );
    return was !== is;
  },
  build() {
    const all = cache.of(persistentVolumes).list().flatMap(directoryRoles);
    // The last role of a directory counts: one volume may have adopted what another has left.
    all.sort((a, b) => Number(a.role.kind === 'valid') - Number(b.role.kind === 'valid'));
    const byNode = Map.groupBy(all, ({ nodeName }) => nodeName);
    return (nodeName) => new Map(byNode.get(nodeName)?.map(({ directory, role }) => [directory, role]));
  },
});

interface FindingWriterOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly registry: Pick<Registry, 'modify'>;
}

/** The returned function records the findings of one node, or of all, in their volumes. */
export function findingWriter(
  { cache, registry }: FindingWriterOptions,
  reports: NodeReports,
  status: KeyedWorkStatus,
): (only?: string) => void {
  const writing = new Set<string>();
  const write = (only?: string): void => {
    const found = [...reports.all(directorySection)].flatMap(([node, { report }]) =>
      (only ?? node) === node ? directoryFindingsOf(report).map((finding) => ({ finding, node })) : [],
    );
    if (found.length === 0) return;
    const volumes = new Map(
      cache
        .of(persistentVolumes)
        .list()
        .map((each) => [each.metadata.uid, each]),
    );
    for (const { finding, node } of found) {
      const known = volumes.get(finding.volume);
      const change = (volume: Stored<PersistentVolume>) => {
        const changed = withDirectoryFinding(volume, node, finding);
        return changed === volume ? undefined : changed;
      };
      if (known === undefined || writing.has(known.metadata.name) || change(known) === undefined) continue;
      const { name } = known.metadata;
      writing.add(name);
      const requester = { user: `system:node:${node}`, groups: [groups.nodes, groups.authenticated] };
      void registry
        .modify(persistentVolumes, { name }, 'object', change, { requester, cause: `node:${node}` })
        .then(
          () => status.succeeded(name),
          (error: unknown) => status.failed(name, error),
        )
        .finally(() => writing.delete(name));
    }
  };
  return (only) => {
    write(only);
    // A write that is still needed has just been started again.
    if (only === undefined) status.keepOnly((name) => writing.has(name));
  };
}
