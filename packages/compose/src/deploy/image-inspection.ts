import type { ImageInspection, ImageNode, InspectedImage, Pod } from '@berth/api';
import { inParallel } from '@berth/client';
import { type ImageFacts, imageFactsAnnotation } from '../convert/cluster-facts.ts';
import type { ServiceImage, StackService } from '../convert/stack.ts';
import type { DeployingProgram } from './deploy-context.ts';
import type { LiveService } from './stack-view.ts';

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
  /** Nodes that could not be queried. */
  readonly unreachableNodes: ReadonlySet<string>;
}

const imagesAtOnce = 3;
/** The maximum number of nodes to query for one image. */
const nodesMax = 10;

/** Inspects every image on the nodes that run it, or on others, and has one of them pull it if needed. */
export async function inspectImages(program: DeployingProgram, request: InspectionRequest): Promise<ImageInspections> {
  const inspector = new Inspector(program, request);
  const images = new Map<string, ImageFacts>();
  const failures = new Map<string, string>();
  const newer = new Map<string, string>();
  const uses = request.services.flatMap(({ images: own, workload }) =>
    own.map((image) => ({ image, workload: workload.metadata.name ?? '' })),
  );
  await inParallel([...Map.groupBy(uses, ({ image }) => image.name)], imagesAtOnce, async ([name, same]) => {
    const reference = request.references.get(name);
    let failure = 'no node is ready';
    for (const { image, workload } of same) {
      const live = request.live.get(workload);
      const pods = (live?.allPods ?? []).filter(({ metadata }) => metadata.deletionTimestamp === undefined);
      const wanted = reference === undefined ? image : ({ ...image, name: reference, pull: 'missing' } as const);
      const found = await inspector.find(wanted, pods).catch((error: Error) => {
        failure = error.message;
      });
      const facts = found ?? recordedFacts(live, name);
      if (facts !== undefined && (found !== undefined || !images.has(name))) {
        const { healthcheck, ports, volumes } = facts;
        images.set(name, { volumes, ...(healthcheck && { healthcheck }), ...(ports && { ports }) });
      }
      const id = inspector.newerId(wanted, pods);
      if (id !== undefined) newer.set(workload, id);
    }
    if (!images.has(name)) failures.set(name, failure);
  });
  return { images, failures, newer, unreachableNodes: inspector.unreachableNodes };
}

function recordedFacts(live: LiveService | undefined, image: string): ImageFacts | undefined {
  const text = live?.workload.metadata.annotations?.[imageFactsAnnotation];
  try {
    const facts = (JSON.parse(text ?? '{}') as Readonly<Record<string, ImageFacts>>)[image];
    return Array.isArray(facts?.volumes) ? facts : undefined;
  } catch {
    return undefined;
  }
}

/** Asks each node about each image at most once. */
class Inspector {
  readonly unreachableNodes = new Set<string>();
  readonly #program: DeployingProgram;
  readonly #request: InspectionRequest;
  readonly #answers = new Map<string, InspectedImage | undefined>();
  readonly #pulled = new Set<string>();

  constructor(program: DeployingProgram, request: InspectionRequest) {
    this.#program = program;
    this.#request = request;
  }

  /** Rejects with the reason when no node has the image or can pull it. */
  async find({ name, pull }: ServiceImage, pods: readonly Pod[]): Promise<InspectedImage> {
    const { nodes, pullTimeoutMs } = this.#request;
    const own = pods.flatMap(({ spec }) => spec.nodeName ?? []);
    const others = nodes.filter(({ ready, schedulable }) => ready && schedulable).map((node) => node.name);
    const candidates = [...new Set([...own, ...others])].slice(0, nodesMax);
    let found: InspectedImage | undefined;
    for (const node of candidates)
      if (found === undefined || own.includes(node)) found = (await this.#inspect(node, name)) ?? found;
    const node = candidates.find((each) => !this.unreachableNodes.has(each));
    const isDue = pull === 'always' || (pull === 'missing' && found === undefined);
    if (isDue && node !== undefined && pullTimeoutMs !== undefined && !this.#pulled.has(name)) {
      this.#pulled.add(name);
      found = await this.#pull(node, { name, pull, pullSecrets: this.#request.pullSecrets }, pullTimeoutMs);
    }
    if (found !== undefined) return found;
    throw new Error(
      candidates.length === 0 ? 'no node is ready' : node === undefined ? 'no node is reachable' : 'no node has it',
    );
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

  async #inspect(node: string, name: string): Promise<InspectedImage | undefined> {
    const key = `${node} ${name}`;
    if (this.#answers.has(key)) return this.#answers.get(key);
    const { nodes, pullSecrets } = this.#request;
    const isReady = nodes.some((each) => each.name === node && each.ready);
    if (!isReady) this.unreachableNodes.add(node);
    let answer: InspectedImage | undefined;
    if (!this.unreachableNodes.has(node)) {
      answer = await this.#program.inspectImage(node, { name, pull: 'never', pullSecrets }).catch(() => {
        this.unreachableNodes.add(node);
        return undefined;
      });
    }
    // An old agent on this machine shares its engine.
    if (isReady && this.unreachableNodes.has(node))
      answer = await this.#program.localImage?.(name).catch(() => undefined);
    this.#answers.set(key, answer);
    return answer;
  }

  async #pull(node: string, inspection: ImageInspection, timeoutMs: number): Promise<InspectedImage | undefined> {
    const answer = await this.#program.inspectImage(node, inspection, timeoutMs);
    this.#answers.set(`${node} ${inspection.name}`, answer);
    return answer;
  }
}
