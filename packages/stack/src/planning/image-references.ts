// The names under which pods use the images that a stack builds.
import { imageNamespace, isSameRepository, namespaceImage, parseImage } from '@berth/api';
import { type BuildPlan, type ImageFacts, isBuildOf, recordedImageFacts, type Stack, templateOf } from '@berth/compose';
import type { LiveService } from '../cluster/stack-view.ts';

/** Both maps are keyed by the `image` of a build. A build that is in neither keeps the image that was built last. */
export interface BuildResults {
  /** The images that this deploy has built, or has taken from the deploying machine. */
  readonly built?: ReadonlyMap<
    string,
    { readonly reference: string; readonly image: ImageFacts & { readonly id?: string } }
  >;
  /** For each build that is skipped: the reference of an image on the nodes, or undefined to pull it like any other. */
  readonly existing?: ReadonlyMap<string, string | undefined>;
  /** Replaces the pods of unchanged services too. */
  readonly forceRecreate?: boolean;
}

interface DeployedStack extends Pick<Stack, 'services'> {
  readonly namespace: string;
  readonly live: ReadonlyMap<string, LiveService>;
}

/** The build that a name in the file refers to. Of two builds with the same name, the later one counts. */
export function buildOf(builds: readonly BuildPlan[], name: string): BuildPlan | undefined {
  return builds.findLast(({ image }) => image === name) ?? builds.findLast((build) => isBuildOf(build, name));
}

/** The reference that pods use for each image of a build, keyed by every spelling of its name in the file. */
export function builtReferences(
  stack: DeployedStack & Pick<Stack, 'builds'>,
  { built, existing, forceRecreate }: BuildResults,
): ReadonlyMap<string, string> {
  const references = new Map<string, string>();
  for (const { deployed, imageIds, name } of usesOf(stack)) {
    const build = buildOf(stack.builds, name);
    if (build === undefined) continue;
    const result = built?.get(build.image);
    // 0.4.0 left another spelling as it was. Such a service keeps its pods while they run the image of the build.
    const isCurrent = result === undefined || imageIds.some((id) => id.endsWith(result.image.id ?? result.reference));
    if (name !== build.image && deployed === name && isCurrent && !forceRecreate) continue;
    const reference = existing?.has(build.image)
      ? existing.get(build.image)
      : (result ?? deployedBuild(stack, build))?.reference;
    if (reference !== undefined) references.set(name, reference);
  }
  return references;
}

/** The image that an earlier deploy built or sent for the repository of a build, and whether it was for its tag too. */
export function deployedBuild(
  stack: DeployedStack,
  build: BuildPlan,
): { readonly reference: string; readonly isSameTag: boolean } | undefined {
  const { image, storedAs = image } = build;
  const found = usesOf(stack).flatMap(({ deployed, name, recorded }) => {
    const repository = imageNamespace(deployed) === undefined ? image : namespaceImage(stack.namespace, storedAs);
    const isResult = isBuildResult(deployed) && deployed !== name;
    if (!isBuildOf(build, name) || !isResult || !isSameRepository(deployed, repository)) return [];
    return { reference: deployed, isSameTag: recorded.some((each) => isBuildOf(build, each)) };
  });
  return found.find(({ isSameTag }) => isSameTag) ?? found[0];
}

/** A deploy tags a build with its ID, or names it by the digest of its push. Any other tag comes from the file. */
function isBuildResult(image: string): boolean {
  const { digest, tag } = parseImage(image);
  return tag === undefined ? digest !== undefined : digest === undefined && /(?:^|-)[0-9a-f]{12}$/.test(tag);
}

function usesOf({ live, services }: DeployedStack) {
  return services.flatMap(({ images, workload }) => {
    const own = live.get(workload.metadata.name ?? '');
    const containers = (own && templateOf(own.workload).spec?.containers) ?? [];
    const statuses = own?.pods.flatMap(({ status }) => status?.containerStatuses ?? []) ?? [];
    return images.map(({ container, name }) => ({
      name,
      deployed: containers.find((each) => each.name === container)?.image ?? '',
      imageIds: statuses.flatMap((each) => (each.name === container ? (each.imageID ?? []) : [])),
      recorded: own ? [...recordedImageFacts(own.workload).keys()] : [],
    }));
  });
}
