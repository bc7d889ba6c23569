import {
  type ApiObject,
  type HorizontalPodAutoscaler,
  isOneOff,
  type LabelRequirements,
  type LabelSelector,
  matchesLabels,
  type Pod,
  parseLabelQuery,
  replicaSelector,
  resources,
  SelectorError,
  type Stored,
} from '@berth/api';
import type { AnyObject, Resource, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';

/** The fields common to kinds with the `scale` subresource. */
interface Scalable extends Stored<ApiObject> {
  readonly spec: { readonly replicas?: number; readonly selector?: LabelSelector };
}

export interface ScaleTarget {
  readonly kind: 'found';
  readonly resource: Resource;
  readonly replicas: number;
  /** Selects the target's pods. Empty if the target has no selector. */
  readonly selector: LabelRequirements;
  /** Returns the object with a different replica count. */
  resized(replicas: number): AnyObject;
}

/** `why` is an error fragment in the format of Kubernetes. */
export type FoundTarget = ScaleTarget | { readonly kind: 'missing'; readonly why: string };

/** Resolves the target, which can be of any kind with a `/scale` subresource, including custom resources. */
export function scaleTarget({ metadata, spec }: Stored<HorizontalPodAutoscaler>, view: View): FoundTarget {
  const { apiVersion = '', kind, name } = spec.scaleTargetRef;
  const group = apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.indexOf('/')) : '';
  const served = view.kinds().find((each) => each.kind === kind && each.group === group && each.namespaced);
  if (served === undefined) return missing(`no matches for kind "${kind}" in group "${group}"`);
  if (!served.subresources.some((subresource) => subresource.name === 'scale'))
    return missing(`kind ${kind} cannot be scaled: it has no scale subresource`);
  const found = view.of(served.resource).get(keyOf(metadata.namespace, name));
  if (found === undefined) return missing(`${served.resource} "${name}" not found`);
  const { labelSelector, specReplicas = ['spec', 'replicas'] } = served.scale ?? {};
  const replicas = fieldAt(found, specReplicas);
  return {
    kind: 'found',
    resource: served.resource,
    replicas: typeof replicas === 'number' ? replicas : 1,
    selector:
      labelSelector === undefined
        ? replicaSelector({ spec: {}, ...found } as Scalable)
        : parsedSelector(fieldAt(found, labelSelector)),
    resized: (count) => withField(found, specReplicas, count) as AnyObject,
  };
}

type Fields = Readonly<Record<string, unknown>> | undefined;

function fieldAt(object: unknown, path: readonly string[]): unknown {
  return path.reduce((value, name) => (value as Fields)?.[name], object);
}

function withField(object: unknown, [name, ...rest]: readonly string[], value: unknown): unknown {
  return name === undefined
    ? value
    : { ...(object as Fields), [name]: withField(fieldAt(object, [name]), rest, value) };
}

function parsedSelector(text: unknown): LabelRequirements {
  try {
    return typeof text === 'string' ? parseLabelQuery(text) : [];
  } catch (error) {
    if (error instanceof SelectorError) return [];
    throw error;
  }
}

function missing(why: string): FoundTarget {
  return { kind: 'missing', why };
}

export function podsOf({ selector }: ScaleTarget, namespace: string | undefined, view: View): readonly Stored<Pod>[] {
  if (selector.length === 0) return [];
  return view
    .of(resources.pods)
    .list(namespace)
    .filter((pod) => matchesLabels(selector, pod.metadata.labels) && !isOneOff(pod));
}
