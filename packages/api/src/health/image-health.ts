import { isNodeReady, type Node } from '../core/v1/node.ts';
import { selectsNode } from '../core/v1/node-selector-match.ts';
import type { Pod } from '../core/v1/pod.ts';
import { tolerates } from '../core/v1/taint.ts';
import { imageOrigins, missingSharedImage } from '../images/image-availability.ts';
import * as resources from '../resources.ts';
import { parseTime } from '../text/time.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';

/** Nodes list the images that other tools have stored once a minute. */
const listedWithinMs = 70_000;
/** A copy that has not failed is normal progress for this long, as after a node has joined. */
const copiedWithinMs = 600_000;

export function imageProblems(list: ListObjects, nowMs: number): readonly HealthProblem[] {
  const recorded = list(resources.loadedImages).flatMap(
    ({ copies, metadata: { name, namespace = '' }, placement = {}, spec }) => {
      const { message, since, state } = placement;
      if (state !== 'Unavailable' && state !== 'Degraded') return [];
      const isRecent = nowMs - (parseTime(since ?? '') ?? Number.NEGATIVE_INFINITY) < copiedWithinMs;
      if (state === 'Degraded' && !copies?.failures?.length && isRecent) return [];
      return healthProblem(
        `Image${state}`,
        { kind: 'LoadedImage', namespace, name },
        `${spec.image}: ${message}`,
        since,
      );
    },
  );
  return [...recorded, ...sharedImageProblems(list, nowMs)];
}

/** The nodes on which the replacement of a running pod would wait for an image that is not copied. */
function sharedImageProblems(list: ListObjects, nowMs: number): readonly HealthProblem[] {
  const nodes = list(resources.nodes);
  const origins = imageOrigins(nodes);
  if (origins.size === 0) return [];
  const supply = { origins, records: list(resources.loadedImages) };
  const byOwner = new Map<string, Pod>();
  for (const pod of list(resources.pods)) {
    const { creationTimestamp = '', ownerReferences: [owner] = [] } = pod.metadata;
    if (owner === undefined || byOwner.has(owner.uid) || pod.status?.phase !== 'Running') continue;
    if (nowMs - (parseTime(creationTimestamp) ?? nowMs) > listedWithinMs) byOwner.set(owner.uid, pod);
  }
  const pods = [...byOwner.values()].filter((pod) => missingSharedImage(pod, {}, supply));
  return nodes.filter(isNodeReady).flatMap((node) => {
    const pod = pods.find((each) => missingSharedImage(each, node, supply) && admits(node, each));
    if (pod === undefined) return [];
    const { name, namespace } = pod.metadata;
    const message = `it lacks the image ${missingSharedImage(pod, node, supply)}, so it could not take over pod ${namespace}/${name}`;
    return healthProblem('ImageMissing', { kind: 'Node', name: node.metadata.name }, message);
  });
}

function admits(
  { metadata: { labels = {}, name = '' }, spec: { taints = [], unschedulable } }: Node,
  { spec }: Pod,
): boolean {
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return (
    unschedulable !== true &&
    taints.every(
      (taint) => taint.effect === 'PreferNoSchedule' || spec.tolerations?.some((each) => tolerates(each, taint)),
    ) &&
    Object.entries(spec.nodeSelector ?? {}).every(([key, value]) => labels[key] === value) &&
    (required === undefined || selectsNode(required, { name, labels }))
  );
}
