import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { isAmount, isText, recordedState } from '../text/recorded-state.ts';

/** On an EndpointSlice, so that an endpoint and its share change in one write. */
const trafficSplitAnnotation = 'berth.dev/traffic-split';

/** The part of an endpoint in a canary. */
export interface EndpointSplit {
  /** The Deployment. Its endpoints divide its traffic among them. */
  readonly group: string;
  /** Only on the new revision: the percentage that its endpoints get together. The group's others get the rest. */
  readonly share?: number;
  /** `HEADER=VALUE`, on the ready pods of the new revision. */
  readonly preview?: string;
}

type Recorded = readonly (EndpointSplit & { readonly pods: readonly string[] })[];

export function splitAnnotations(pods: readonly (readonly [string, EndpointSplit])[]): Record<string, string> {
  const groups = Map.groupBy(pods, ([, split]) => JSON.stringify(split)).values();
  const recorded = [...groups].map((same) => ({ ...same[0]?.[1], pods: same.map(([name]) => name) }));
  return pods.length === 0 ? {} : { [trafficSplitAnnotation]: JSON.stringify(recorded) };
}

/** By the name of the pod. */
export function endpointSplits(slice: { readonly metadata: ObjectMeta }): ReadonlyMap<string, EndpointSplit> {
  const recorded = recordedState<Recorded>(slice.metadata.annotations?.[trafficSplitAnnotation], (entries) =>
    entries.every(
      ({ group, pods, preview = '', share = 0 }) =>
        [group, preview].every((text) => isText(text) && text.length <= 253) &&
        pods.every(isText) &&
        [share, 100 - share].every(isAmount),
    ),
  );
  return new Map(
    recorded?.flatMap(({ group, pods, preview, share }) => {
      const split = { group, ...(share !== undefined && { share }), ...(preview !== undefined && { preview }) };
      return pods.map((name) => [name, split] as const);
    }),
  );
}

/**
 * At 100%, the stable pods are serving but not ready. Nodes still get them, for the case that they reach no pod of the
 * new revision.
 */
export function isStandby(endpoint: {
  readonly group?: string | undefined;
  readonly share?: number | undefined;
  readonly ready?: boolean;
  readonly serving?: boolean;
  readonly terminating?: boolean;
}): boolean {
  const { group, share, ready, serving, terminating } = endpoint;
  return group !== undefined && share === undefined && ready === false && serving === true && terminating !== true;
}
