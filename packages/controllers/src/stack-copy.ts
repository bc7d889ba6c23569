import {
  type CopySource,
  copyOfAnnotation,
  copySourceOf,
  type Namespace,
  resources,
  type Stored,
  sealAnnotation,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  copyDataExpiryMs,
  copyExpiryMs,
  copyNamespace,
  hasVerdict,
  isLastingCopy,
  lastProof,
  type StackCopy,
} from '@berth/api/stack';
import { snapshotResources } from '@berth/api/volume-copy';
import type { AnyObject, Controller, View, Write } from './controller.ts';
import { objectKey } from './object-key.ts';
import { isDeleting } from './ownership.ts';

type Copy = Stored<StackCopy>;

const { namespaces, pods, stackCopies } = resources;
const { snapshots } = snapshotResources;

/** The pods of a copy may do only what those of its source may. */
const inheritedLabel = /^pod-security\.kubernetes\.io\//;
/** Of the verdicts of one stack and purpose, the older ones are deleted. */
const verdictsKept = 5;
/** A preview can last longer than a timer. */
const recheckMaxMs = 86_400_000;

const sourceKeys = (namespace: Pick<Namespace, 'metadata'> | undefined) => copySourceOf(namespace)?.namespace ?? [];
const ownerOf = ({ metadata }: AnyObject) => metadata.ownerReferences?.find(({ kind }) => kind === stackCopies.kind);

/**
 * Creates and deletes the namespaces of StackCopies. Its key is the namespace of their source. It needs no finalizer,
 * because a namespace names its owner, and is deleted without one.
 */
export const stackCopyController: Controller = {
  name: 'stack-copy',
  watches: [
    { resource: stackCopies.resource, keys: ({ metadata }) => [metadata.namespace ?? ''] },
    { resource: namespaces.resource, keys: (namespace) => [sourceKeys(namespace)].flat() },
    { resource: snapshots, keys: (snapshot) => (ownerOf(snapshot) ? [snapshot.metadata.namespace ?? ''] : []) },
    {
      resource: pods.resource,
      whileAny: [stackCopies.resource],
      keys: ({ metadata }, view) => [sourceKeys(view.of(namespaces).get(metadata.namespace ?? ''))].flat(),
    },
  ],
  reconcile(view, source, { wallMs }) {
    const all = view.of(stackCopies).list(source);
    const { expired = [], live = [] } = Object.groupBy(all, (copy) =>
      copyExpiryMs(copy) <= wallMs || isDisplaced(copy, all) ? 'expired' : 'live',
    );
    const inUse = live.filter((copy) => !isDeleting(copy) && hasData(copy, all, view, wallMs));
    const copying = inUse.filter(({ status }) => status?.phase === 'Copying');
    const unowned = view
      .of(namespaces)
      .list()
      .filter((each) => copySourceOf(each)?.namespace === source)
      .filter((each) => !inUse.some(({ metadata }) => metadata.uid === copySourceOf(each)?.uid));
    const usedUp = view
      .of(snapshots)
      .list(source)
      .filter((each) => ownerOf(each) && !copying.some(({ metadata }) => metadata.uid === ownerOf(each)?.uid));
    const timesMs = [...live.map(copyExpiryMs), ...inUse.map(copyDataExpiryMs)].filter(Number.isFinite);
    return {
      writes: [
        ...copying.flatMap((copy) => namespaceCreation(copy, view)),
        ...deletions(namespaces.resource, unowned),
        ...deletions(snapshots, usedUp),
        ...deletions(stackCopies.resource, expired),
      ],
      ...(timesMs.length > 0 && { requeueAfterMs: Math.min(recheckMaxMs, Math.min(...timesMs) - wallMs) }),
    };
  },
};

/** The last proof that has passed stays, because it says when the stack was last proven. */
function isDisplaced(copy: Copy, all: readonly Copy[]): boolean {
  const proven = lastProof(all.filter(({ spec }) => spec.stack === copy.spec.stack));
  return copy !== proven && laterVerdicts(copy, all).length >= verdictsKept;
}

/** A stack keeps the data of one failed copy. Any copy ends when a node has stopped one of its pods for lack of resources. */
function hasData(copy: Copy, all: readonly Copy[], view: View, wallMs: number): boolean {
  if (!hasVerdict(copy)) return true;
  const isKept = (other: Copy): boolean => other.spec.keep === true && other.status?.phase !== 'Passed';
  const isReplaced = laterVerdicts(copy, all).some(
    (other) => isKept(other) && view.of(namespaces).get(copyNamespace(other)),
  );
  const isEvicted = view
    .of(pods)
    .list(copyNamespace(copy))
    .some(({ status }) => status?.reason === 'Evicted');
  return copyDataExpiryMs(copy) > wallMs && !isReplaced && !isEvicted;
}

/** Those with the same purpose. Empty for a copy without a verdict, and for one that a user is using. */
function laterVerdicts(copy: Copy, all: readonly Copy[]): readonly Copy[] {
  const finishedMs = ({ status }: Copy): number => parseTime(status?.finishedAt ?? '') ?? Number.NaN;
  const isAlike = ({ spec }: Copy): boolean => spec.stack === copy.spec.stack && spec.purpose === copy.spec.purpose;
  return isLastingCopy(copy) ? [] : all.filter((other) => isAlike(other) && finishedMs(other) > finishedMs(copy));
}

function namespaceCreation(copy: Copy, view: View): readonly Write[] {
  const { name, namespace = '', uid } = copy.metadata;
  const source = view.of(namespaces).get(namespace);
  if (source === undefined || view.of(namespaces).get(copyNamespace(copy)) !== undefined) return [];
  const owner: CopySource = { namespace, namespaceUid: source.metadata.uid, name, uid };
  const metadata = {
    name: copyNamespace(copy),
    labels: Object.fromEntries(
      Object.entries(source.metadata.labels ?? {}).filter(([key]) => inheritedLabel.test(key)),
    ),
    annotations: { [sealAnnotation]: 'true', [copyOfAnnotation]: JSON.stringify(owner) },
  };
  return [{ kind: 'create', resource: namespaces.resource, object: { apiVersion: 'v1', kind: 'Namespace', metadata } }];
}

function deletions(resource: string, objects: readonly AnyObject[]): readonly Write[] {
  return objects
    .filter((each) => !isDeleting(each))
    .map((each) => ({ kind: 'delete', resource, key: objectKey(each), uid: each.metadata.uid }));
}
