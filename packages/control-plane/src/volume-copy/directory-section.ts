import {
  type ApiObject,
  directoryFindingsOf,
  directoryRoles,
  directorySection,
  type PersistentVolume,
  provisionedName,
  resources,
  type Stored,
  snapshotRoles,
  withDirectoryFinding,
  withSnapshotFinding,
} from '@berth/api';
import { snapshotResources } from '@berth/api/volume-copy';
import type { ObjectCache, Registry } from '@berth/registry';
import type { KeyedWorkStatus, World } from '@berth/world';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const volumes = resources.persistentVolumes.resource;
const { contents } = snapshotResources;
const rolesByResource = new Map<string, typeof snapshotRoles>([
  [volumes, (volume) => directoryRoles(volume as PersistentVolume)],
  [contents, snapshotRoles],
]);

/** Sends each node what the stored volumes and snapshots say about its directories. */
export const directoryProvider: OpenSectionProvider = ({ cache }) => ({
  section: directorySection,
  concerns({ after, before, resource }) {
    const rolesOf = rolesByResource.get(resource);
    if (rolesOf === undefined) return false;
    const [was, is] = [before, after].map((each) => JSON.stringify(each ? rolesOf(each) : []));
    return was !== is;
  },
  build() {
    const all = [...rolesByResource].flatMap(([resource, rolesOf]) => cache.of(resource).list().flatMap(rolesOf));
    // The last role of a directory counts: one volume may have adopted what another has left.
    all.sort((a, b) => Number(a.role.kind === 'valid') - Number(b.role.kind === 'valid'));
    const byNode = Map.groupBy(all, ({ nodeName }) => nodeName);
    return (nodeName) => new Map(byNode.get(nodeName)?.map(({ directory, role }) => [directory, role]));
  },
});

interface FindingWriterOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly registry: Pick<Registry, 'kinds' | 'modify'>;
  readonly world: Pick<World, 'clock'>;
}

/** The returned function records the findings of one node, or of all, in their volumes and snapshot contents. */
export function findingWriter(
  { cache, registry, world }: FindingWriterOptions,
  reports: NodeReports,
  status: KeyedWorkStatus,
): (only?: string) => void {
  const writing = new Set<string>();
  const write = (only?: string): void => {
    const found = [...reports.all(directorySection)].flatMap(([node, { report }]) =>
      (only ?? node) === node ? directoryFindingsOf(report).map((finding) => ({ finding, node })) : [],
    );
    if (found.length === 0) return;
    const objects = new Map<string, Stored<ApiObject>>(
      [volumes, contents].flatMap((resource) =>
        cache
          .of(resource)
          .list()
          .map((each) => [`${resource} ${each.metadata.uid}`, each] as const),
      ),
    );
    for (const { finding, node } of found) {
      const resource = finding.state === 'missing' ? contents : volumes;
      const known =
        objects.get(`${resource} ${finding.volume}`) ??
        cache.of(resource).get(provisionedName(finding.directory) ?? '');
      const change = (object: Stored<ApiObject>) => {
        const changed =
          finding.state === 'missing'
            ? withSnapshotFinding(object, node, finding, Math.floor(world.clock.wallMs()))
            : withDirectoryFinding(object as Stored<PersistentVolume>, node, finding);
        return changed === object ? undefined : changed;
      };
      if (known === undefined || writing.has(known.metadata.name) || change(known) === undefined) continue;
      if (!registry.kinds.all.some((each) => each.resource === resource)) continue;
      const { name } = known.metadata;
      writing.add(name);
      const requester = { user: `system:node:${node}`, groups: [groups.nodes, groups.authenticated] };
      void registry
        .modify(registry.kinds.of(resource), { name }, 'object', change, { requester, cause: `node:${node}` })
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
