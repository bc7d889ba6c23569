import {
  type ControllerRevision,
  deepEqual,
  type Int64,
  int64Of,
  type LabelSelector,
  type Pod,
  type PodTemplateSpec,
  podTemplateHash,
  resources,
  type Stored,
  templateGenerationAnnotation,
} from '@berth/api';
import { revisionLabelOf, type ServingRevisions, servingRevisions, type WorkloadRevision } from '@berth/api/rollout';
import { claimDependents } from './claim.ts';
import type { AnyObject, NewObject, PlainView, View, Write } from './controller.ts';
import { objectKey } from './object-key.ts';
import { controllerOf, controllerReference } from './ownership.ts';

const { controllerRevisions } = resources;

/** On pods and revisions: identifies the revision that a pod was created from. */
export const revisionLabel = 'controller-revision-hash';

/** On the revisions of a StatefulSet, in place of `revisionLabel`. */
const hashLabel = 'controller.kubernetes.io/hash';

/** From a workload to its new revision. `kubectl rollout history` shows the first. */
const copiedAnnotations: ReadonlySet<string> = new Set(['kubernetes.io/change-cause', templateGenerationAnnotation]);

export function revisionOfPod({ metadata }: Stored<Pod>): string {
  return metadata.labels?.[revisionLabel] ?? '';
}

interface Workload extends AnyObject {
  readonly spec: {
    readonly selector: LabelSelector;
    readonly template: PodTemplateSpec;
    readonly revisionHistoryLimit?: number;
  };
}

/** The stored revisions of a workload, and the writes that add the current one. */
export interface RevisionHistory {
  /** The name of the revision that holds the current template. */
  readonly updateRevision: string;
  /** What its pods carry as `revisionLabel`. */
  readonly updateLabel: string;
  /** Undefined until it is stored. */
  readonly present: Stored<ControllerRevision> | undefined;
  /** Oldest first. Excludes the current revision until it is stored. */
  readonly known: readonly Stored<ControllerRevision>[];
  readonly writes: readonly Write[];
}

/**
 * `kubectl rollout undo` sends this back as a patch that replaces the whole template. The format must match that of
 * Kubernetes, because kubectl compares the text to decide whether a rollback is needed.
 */
function contentOf({ template }: Workload['spec']): Readonly<Record<string, unknown>> {
  const { spec } = template;
  const containers = spec?.containers.map((container) => ({ resources: {}, ...container }));
  const content = { ...template, $patch: 'replace', ...(spec === undefined ? {} : { spec: { ...spec, containers } }) };
  return { spec: { template: content } };
}

function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder);
  if (typeof value !== 'object' || value === null) return value;
  const sorted: Record<string, unknown> = {};
  for (const key of Object.keys(value).sort()) sorted[key] = inOrder((value as typeof sorted)[key]);
  return sorted;
}

/** The roles of the revisions of a Deployment, StatefulSet or DaemonSet. */
export function revisionsOf(
  workload: AnyObject & Parameters<typeof servingRevisions>[0],
  view: PlainView,
  pods: readonly Pod[] = [],
): ServingRevisions<WorkloadRevision> {
  const revisions = workload.kind === 'Deployment' ? view.of(resources.replicaSets) : view.of(controllerRevisions);
  return servingRevisions<WorkloadRevision>(workload, revisions.ownedBy(workload.metadata.uid), pods);
}

/** `live` holds the labels of the revisions that pods use. They are kept regardless of the history limit. */
export function revisionHistory(workload: Workload, view: View, live: ReadonlySet<string>): RevisionHistory {
  const known = view
    .of(controllerRevisions)
    .ownedBy(workload.metadata.uid)
    .toSorted((left, right) => Number(BigInt(left.revision) - BigInt(right.revision)));
  const data = contentOf(workload.spec);
  // Duplicates may exist. They must not cause pods to be replaced or revisions to be renumbered forever.
  const equal = known.filter((revision) => deepEqual(revision.data, data));
  const same = equal.findLast((revision) => live.has(revisionLabelOf(revision))) ?? equal.at(-1);
  const newest = known.at(-1);
  const hash = same === undefined ? podTemplateHash(data) : '';
  const name = same?.metadata.name ?? `${workload.metadata.name}-${hash}`;
  // The name of a DaemonSet may be too long for a label; that of a StatefulSet is one of its pods' host names.
  const updateLabel = same === undefined ? (workload.kind === 'DaemonSet' ? hash : name) : revisionLabelOf(same);
  const number = int64Of(BigInt(newest?.revision ?? 0) + 1n);
  const keeping: Write[] = [];
  if (same === undefined) keeping.push(creation(workload, { name, label: updateLabel }, data, number));
  else if (equal.at(-1) !== newest) {
    const object: Stored<ControllerRevision> = { ...same, revision: number };
    keeping.push({ kind: 'update', resource: controllerRevisions.resource, object });
  }
  const old = known.filter((revision) => revision.metadata.name !== name && !live.has(revisionLabelOf(revision)));
  const limit = workload.spec.revisionHistoryLimit ?? 10;
  const surplus = limit < 0 ? [] : old.slice(0, Math.max(0, old.length - limit));
  return {
    updateRevision: name,
    updateLabel,
    present: same,
    known,
    writes: [
      ...keeping,
      ...surplus.map((revision): Write => {
        const { uid } = revision.metadata;
        return { kind: 'delete', resource: controllerRevisions.resource, key: objectKey(revision), uid };
      }),
    ],
  };
}

/**
 * A workload that was deleted with `--cascade=orphan` and created again adopts its old revisions, whose names are
 * taken.
 */
export function revisionAdoptions(workload: Workload, view: View): readonly Write[] {
  const hasOwnName = ({ metadata: { name } }: AnyObject): boolean =>
    name.slice(0, name.lastIndexOf('-')) === workload.metadata.name;
  return claimDependents(
    view,
    workload,
    controllerRevisions,
    workload.spec.selector,
    (revision) => controllerOf(revision) !== undefined || hasOwnName(revision),
  ).writes;
}

function creation(
  workload: Workload,
  { label, name }: { readonly label: string; readonly name: string },
  data: object,
  revision: Int64,
): Write {
  // A revision without `revisionLabel` goes by its name, see `revisionLabelOf`.
  const own = label === name ? { [hashLabel]: name.slice(name.lastIndexOf('-') + 1) } : { [revisionLabel]: label };
  const labels = { ...workload.spec.template.metadata?.labels, ...own };
  const annotations = Object.entries(workload.metadata.annotations ?? {}).filter(([key]) => copiedAnnotations.has(key));
  const object: NewObject & Pick<ControllerRevision, 'revision'> & { readonly data: object } = {
    apiVersion: controllerRevisions.apiVersion,
    kind: controllerRevisions.kind,
    metadata: {
      name,
      namespace: workload.metadata.namespace ?? '',
      labels,
      ...(annotations.length === 0 ? {} : { annotations: Object.fromEntries(annotations) }),
      ownerReferences: [controllerReference(workload)],
    },
    data: inOrder(data) as object,
    revision,
  };
  return { kind: 'create', resource: controllerRevisions.resource, object };
}
