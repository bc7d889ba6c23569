import type { PersistentVolumeClaim } from '@berth/api';
import { isWithin } from '@berth/api';
import { hostDirectoriesOf, outermostPaths } from '@berth/api/backup';

interface PlacedClaim {
  readonly claim: PersistentVolumeClaim;
  readonly nodeName: string;
}

export interface HostDirectoryGroup {
  readonly path: string;
  readonly nodeName: string;
  /** The claims that list the directory or one below it. */
  readonly names: readonly string[];
}

/** The host directories that a backup stores for the claims of one namespace. None of a node contains another. */
export function hostDirectoryGroups(claims: readonly PlacedClaim[]): readonly HostDirectoryGroup[] {
  const listed = claims.flatMap(({ claim, nodeName }) =>
    hostDirectoriesOf(claim).map((path) => ({ name: claim.metadata.name ?? '', nodeName, path })),
  );
  return [...Map.groupBy(listed, ({ nodeName }) => nodeName)].flatMap(([nodeName, own]) =>
    outermostPaths(own.map(({ path }) => path)).map((path) => ({
      path,
      nodeName,
      names: own.filter((each) => isWithin(path, each.path)).map(({ name }) => name),
    })),
  );
}
