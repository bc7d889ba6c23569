import {
  type ImageInspection,
  type ImageNode,
  type InspectedImage,
  imageNamespace,
  isPinnedImage,
  type Pod,
  type PodTemplateSpec,
  parseImage,
  repositoryOf,
  withDigest,
} from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { deployedDigests } from '@berth/api/stack';
import { inParallel } from '@berth/client';
import {
  type ImageFacts,
  onlyImageFacts,
  recordedImageFacts,
  type ServiceImage,
  type StackService,
  templateOf,
} from '@berth/compose';
import type { DeployingProgram } from '../cluster/deploy-context.ts';
import type { LiveService } from '../cluster/stack-view.ts';

export interface InspectionRequest {
  readonly services: readonly StackService[];
  readonly live: ReadonlyMap<string, LiveService>;
  readonly nodes: readonly ImageNode[];
  /** The reference that pods use for each built image, keyed by its name in the Compose file. */
  readonly references: ReadonlyMap<string, string>;
  readonly pullSecrets: ImageInspection['pullSecrets'];
  /** If absent, no images are pulled. */
  readonly pullTimeoutMs?: number;
}

/** The results of inspecting a stack's images on the nodes. */
export interface ImageInspections {
  /** Keyed by the image name in the Compose file. */
  readonly images: ReadonlyMap<string, ImageFacts>;
  /** Why an image could not be inspected, keyed by its name in the Compose file. */
  readonly failures: ReadonlyMap<string, string>;
  /** By workload name: the new ID of an image whose tag no longer points to what the pods run. */
  readonly newer: ReadonlyMap<string, string>;
  /** By workload name and image name: the digests that the image has in registries. Built and pinned images are absent. */
  readonly digests: ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>;
  /** By digest, the `contentId` of the image. */
  readonly contents: ReadonlyMap<string, string | undefined>;
  /** Nodes that could not be queried. */
  readonly unreachableNodes: ReadonlySet<string>;
  /** The images that no node has or could pull, also if their facts are recorded. Keyed like `images`. */
  readonly faults: ReadonlyMap<string, ImageFault>;
  /** Whether a node has pulled an image of this name, which shows that it is in a registry. */
  wasPulled(name: string): boolean;
  /** Asks one more node. With `isPulled`, it pulls the image if its policy says so. */
  faultOn(node: string, image: ServiceImage, options: { readonly isPulled: boolean }): Promise<ImageFault | undefined>;
}

/** Why an image is not available. */
export type ImageFault =
  /** The cluster has no nodes or is simulated, or the user may not ask its nodes. */
  | { readonly kind: 'unknown' }
  /** It was not pulled, because of its policy or in a dry run. */
  | { readonly kind: 'absent'; readonly nodes: readonly string[] }
  | { readonly kind: 'unreachable' | 'pull'; readonly nodes: readonly string[]; readonly cause: string };

/** Inspections are short, and pulls are not. */
const atOnce = { inspections: 16, images: 3 };
/** The maximum number of nodes to query for one image. */
export const askedNodesMax = 10;
/** A pull may fail only on some nodes, such as those with another architecture. After this many, it has failed. */
const pullAttemptsMax = 3;

/** Inspects every image on the nodes that run it, or on others, and has one of them pull it if needed. */
export async function inspectImages(program: DeployingProgram, request: InspectionRequest): Promise<ImageInspections> {
  const inspector = new Inspector(program, request);
  const images = new Map<string, ImageFacts>();
  const faults = new Map<string, ImageFault>();
  const newer = new Map<string, string>();
  const digests = new Map<string, Map<string, readonly string[]>>();
  const contents = new Map<string, string | undefined>();
  const uses = request.services.flatMap(({ images: own, workload }) =>
    own.map((image) => ({ image, workload: workload.metadata.name ?? '' })),
  );
  const referenced = (image: ServiceImage): ServiceImage => {
    const reference = request.references.get(image.name);
    return reference === undefined ? image : { ...image, name: reference, pull: 'missing' };
  };
  const podsOf = (workload: string): readonly Pod[] =>
    (request.live.get(workload)?.allPods ?? []).filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  await inspector.askAhead(uses.map(({ image, workload }) => [referenced(image).name, podsOf(workload)]));
  await inParallel([...Map.groupBy(uses, ({ image }) => image.name)], atOnce.images, async ([name, same]) => {
    // Pulls come first, so that a service with `pull_policy: never` finds what another one pulls.
    for (const { image, workload } of same.toSorted((one, other) => (one.image.pull < other.image.pull ? -1 : 1))) {
      const live = request.live.get(workload);
      const pods = podsOf(workload);
      const recorded = deployedDigests(live && templateOf(live.workload).metadata, name);
      const named = await inspector.find(referenced(image), pods, recorded);
      // A new service gets the image that the others of its stack run.
      const running = [live, ...request.live.values()]
        .map((each) => keptDigests(each, name))
        .find(({ length }) => length > 0);
      const keeps = running !== undefined && image.pull !== 'always' && !('kind' in named) && named.isPassed;
      const result = keeps ? await inspector.kept(image, named, pods, running) : named;
      const mayMove = !isPinnedImage(referenced(image).name);
      if (!('kind' in result) && mayMove && referenced(image).name === name)
        digests.set(workload, (digests.get(workload) ?? new Map()).set(name, result.digests));
      if (!('kind' in result)) for (const digest of result.digests) contents.set(digest, result.contentId);
      if ('kind' in result && !faults.has(name)) faults.set(name, result);
      const facts =
        'kind' in result ? (images.get(name) ?? (live && recordedImageFacts(live.workload).get(name))) : result;
      if (facts !== undefined) images.set(name, onlyImageFacts(facts));
      // Pods run the recorded image, whatever the tag names on their node.
      const id = recorded.length > 0 || !mayMove ? undefined : inspector.newerId(referenced(image), pods);
      if (id !== undefined) newer.set(workload, id);
    }
  });
  return {
    images,
    failures: new Map([...faults].flatMap(([name, fault]) => (images.has(name) ? [] : [[name, faultText(fault)]]))),
    newer,
    digests,
    contents,
    unreachableNodes: inspector.unreachableNodes,
    faults,
    wasPulled: (name) => inspector.pulled.has(name),
    faultOn: (node, image, options) => inspector.faultOn(node, referenced(image), options),
  };
}

/** The digests with which a service runs the tag, the newest template first. A rollback may have pinned it. */
export function runningDigests(live: LiveService | undefined, image: string): readonly string[] {
  return [live && templateOf(live.workload), live?.serving?.template].flatMap((each) => digestsIn(each, image));
}

function keptDigests(live: LiveService | undefined, image: string): readonly string[] {
  return digestsIn(live && templateOf(live.workload), image);
}

function digestsIn(template: PodTemplateSpec | undefined, image: string): readonly string[] {
  const pinned = (template?.spec?.containers ?? []).flatMap(({ image: own = '' }) =>
    withDigest(own, undefined) === image ? (parseImage(own).digest ?? []) : [],
  );
  return [...deployedDigests(template?.metadata, image), ...pinned];
}

/** Continues a sentence that begins with the image. */
export function faultText(fault: ImageFault): string {
  switch (fault.kind) {
    case 'unknown':
      return 'cannot be checked, because no node can be asked';
    case 'absent':
      return `is not on ${fault.nodes.join(', ')}`;
    case 'unreachable':
      return `cannot be checked on ${fault.nodes.join(', ')}: ${fault.cause}`;
    case 'pull':
      return `cannot be pulled on ${fault.nodes.join(', ')}: ${fault.cause}`;
  }
}

/** Asks each node about each image at most once, and has it pull the image at most once. */
class Inspector {
  readonly unreachableNodes = new Set<string>();
  readonly pulled = new Set<string>();
  readonly #program: DeployingProgram;
  readonly #request: InspectionRequest;
  /** By node. */
  readonly #errors = new Map<string, Error>();
  readonly #answers = new Map<string, InspectedImage | undefined>();
  readonly #pulls = new Map<string, Promise<InspectedImage | ImageFault>>();

  constructor(program: DeployingProgram, request: InspectionRequest) {
    this.#program = program;
    this.#request = request;
  }

  /** Asks in one round trip what `find` will certainly ask for each of these images and its pods. */
  async askAhead(uses: readonly (readonly [string, readonly Pod[]])[]): Promise<void> {
    const questions = uses.flatMap(([name, pods]) =>
      this.#candidates(pods)
        .filter((node, index) => index === 0 || pods.some(({ spec }) => spec.nodeName === node))
        .map((node) => [`${node} ${name}`, () => this.#inspect(node, name)] as const),
    );
    await inParallel([...new Map(questions).values()], atOnce.inspections, async (ask) => void (await ask()));
  }

  #candidates(pods: readonly Pod[]): readonly string[] {
    const rank = ({ ready, schedulable }: ImageNode): number => (ready ? Number(!schedulable) : 2);
    const others = this.#request.nodes.toSorted((one, other) => rank(one) - rank(other)).map(({ name }) => name);
    return [...new Set([...pods.flatMap(({ spec }) => spec.nodeName ?? []), ...others])].slice(0, askedNodesMax);
  }

  /** If the nodes disagree about a tag, the image with one of the `recorded` digests counts. */
  async find(
    image: ServiceImage,
    pods: readonly Pod[],
    recorded: readonly string[],
  ): Promise<InspectedImage | ImageFault> {
    const { pullTimeoutMs } = this.#request;
    const own = pods.flatMap(({ spec }) => spec.nodeName ?? []);
    const candidates = this.#candidates(pods);
    let found: InspectedImage | undefined;
    for (const node of candidates) {
      if (found !== undefined && !own.includes(node)) break;
      const answer = await this.#inspect(node, image.name);
      if (!found?.digests.some((digest) => recorded.includes(digest))) found = answer ?? found;
    }
    const reachable = candidates.filter((node) => !this.unreachableNodes.has(node));
    if (reachable.length === 0) return found ?? this.#unreachable(candidates);
    if (pullTimeoutMs === undefined || !isPullDue(image, found)) return found ?? { kind: 'absent', nodes: reachable };
    const tried = reachable.slice(0, pullAttemptsMax);
    let cause: string | undefined;
    for (const node of tried) {
      const result = await this.#pull(node, image, pullTimeoutMs);
      if (!('cause' in result)) return result;
      cause ??= result.cause;
    }
    return { kind: 'pull', nodes: tried, cause: cause ?? '' };
  }

  /** The image with these digests, in place of the one that the tag names. The nodes of the pods pull it if they lack it. */
  async kept(image: ServiceImage, named: InspectedImage, pods: readonly Pod[], digests: readonly string[]) {
    if (named.digests.some((digest) => digests.includes(digest))) return named;
    const name = withDigest(repositoryOf(image.name), digests[0]);
    const found = await this.find({ ...image, name, pull: 'never' }, pods, digests);
    const { contentId: _other, ...facts } = named;
    return { ...('kind' in found ? facts : found), digests } as InspectedImage;
  }

  async faultOn(node: string, image: ServiceImage, { isPulled }: { readonly isPulled: boolean }) {
    const { pullTimeoutMs } = this.#request;
    const found = await this.#inspect(node, image.name);
    if (this.unreachableNodes.has(node)) return found ? undefined : this.#unreachable([node]);
    if (!isPulled || pullTimeoutMs === undefined || !isPullDue(image, found))
      return found ? undefined : ({ kind: 'absent', nodes: [node] } as const);
    const result = await this.#pull(node, image, pullTimeoutMs);
    return 'kind' in result ? result : undefined;
  }

  /** The id that the name has now on the node of a pod, if that pod runs something else under the same name. */
  newerId({ container, name }: ServiceImage, pods: readonly Pod[]): string | undefined {
    for (const { spec, status } of pods) {
      const running = status?.containerStatuses?.find((each) => each.name === container)?.imageID ?? '';
      if (running === '' || spec.containers.find((each) => each.name === container)?.image !== name) continue;
      const now = this.#answers.get(`${spec.nodeName} ${name}`);
      if (now !== undefined && ![now.id, ...now.digests].some((id) => running.endsWith(id))) return now.id;
    }
    return undefined;
  }

  /** A simulated cluster responds with 404. */
  #unreachable(nodes: readonly string[]): ImageFault {
    const errors = nodes.flatMap((node) => this.#errors.get(node) ?? []);
    const isRefused = errors.some((error) => error instanceof ApiFailure && [403, 404].includes(error.code));
    if (isRefused || this.#request.nodes.length === 0) return { kind: 'unknown' };
    return { kind: 'unreachable', nodes, cause: errors[0]?.message ?? 'not ready' };
  }

  async #inspect(node: string, name: string): Promise<InspectedImage | undefined> {
    const key = `${node} ${name}`;
    if (this.#answers.has(key)) return this.#answers.get(key);
    const { nodes } = this.#request;
    // The images of a namespace are in no registry.
    const pullSecrets = imageNamespace(name) === undefined ? this.#request.pullSecrets : [];
    const isReady = nodes.some((each) => each.name === node && each.ready);
    if (!isReady) this.unreachableNodes.add(node);
    let answer: InspectedImage | undefined;
    if (!this.unreachableNodes.has(node)) {
      answer = await this.#program.inspectImage(node, { name, pull: 'never', pullSecrets }).catch((error: Error) => {
        // The node has answered that the name is invalid, which a pull reports again.
        if (error instanceof ApiFailure && error.code === 400) return undefined;
        this.unreachableNodes.add(node);
        this.#errors.set(node, error);
        return undefined;
      });
    }
    // An agent on this machine shares its engine, which answers if the request to the agent has failed.
    if (isReady && this.unreachableNodes.has(node))
      answer = await this.#program.localImage?.(name).catch(() => undefined);
    this.#answers.set(key, answer);
    return answer;
  }

  #pull(node: string, { name, pull }: ServiceImage, timeoutMs: number): Promise<InspectedImage | ImageFault> {
    const key = `${node} ${name}`;
    const nodes = [node];
    const pulled =
      this.#pulls.get(key) ??
      this.#program.inspectImage(node, { name, pull, pullSecrets: this.#request.pullSecrets }, timeoutMs).then(
        (answer): InspectedImage | ImageFault => {
          this.#answers.set(key, answer);
          this.pulled.add(name);
          return answer ?? { kind: 'absent', nodes };
        },
        (error: Error): ImageFault => ({ kind: 'pull', nodes, cause: error.message }),
      );
    this.#pulls.set(key, pulled);
    return pulled;
  }
}

/** The images of a namespace are in no registry. */
function isPullDue({ name, pull }: ServiceImage, found: InspectedImage | undefined): boolean {
  return imageNamespace(name) === undefined && (pull === 'always' || (pull === 'missing' && found === undefined));
}
