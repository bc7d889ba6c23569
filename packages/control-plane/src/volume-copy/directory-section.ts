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
import type { Logger } from 'pino';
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
  readonly log: Logger;
}

/** The returned function records the findings of one node, or of all, in their volumes. */
export function findingWriter(
  { cache, log, registry }: FindingWriterOptions,
  reports: NodeReports,
): (only?: string) => void {
  const writing = new Set<string>();
  return (only) => {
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
      if (known === undefined || writing.has(finding.volume) || change(known) === undefined) continue;
      writing.add(finding.volume);
      const { name } = known.metadata;
      const requester = { user: `system:node:${node}`, groups: [groups.nodes, groups.authenticated] };
      void registry
        .modify(persistentVolumes, { name }, 'object', change, { requester, cause: `node:${node}` })
        .catch((error: unknown) => log.warn({ node, name, err: error }, "failed to write a node's report"))
        .finally(() => writing.delete(finding.volume));
    }
  };
}
