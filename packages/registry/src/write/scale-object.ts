import {
  type ApiObject,
  FieldErrorList,
  invalid,
  type Kind,
  mergeTypeOf,
  notFound,
  printLabelRequirements,
  replicaSelector,
  type Scale,
  type ScalePaths,
  type Stored,
  scaleMessage,
} from '@berth/api';
import type { ApplyPatch, WriteContext } from '../contract/registry.ts';
import type { ObjectName, StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { type BodyKind, readValue, type Strictness } from '../versions/body-kind.ts';
import { convertOne } from '../versions/convert-objects.ts';
import { mergeApplied } from './apply-object.ts';
import { changeObject, checkPreconditions } from './change-object.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

type Fields = Readonly<Record<string, unknown>>;

const defaultScalePaths: ScalePaths = { specReplicas: ['spec', 'replicas'], statusReplicas: ['status', 'replicas'] };

const scaleName = { group: 'autoscaling', version: 'v1', kind: 'Scale' };

export const scaleKind: BodyKind<Scale> = { ...scaleName, message: scaleMessage };

/** The `autoscaling/v1` Scale of any kind that has replicas. */
export function scaleOf<T extends ApiObject>(kind: Kind<T>, object: Stored<T>): Scale {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata;
  const { labelSelector, specReplicas, statusReplicas } = kind.scale ?? defaultScalePaths;
  const replicas = numberAt(object, specReplicas);
  const selector = kind.scale === undefined ? selectorText(object) : textAt(object, labelSelector ?? []);
  return {
    kind: 'Scale',
    apiVersion: 'autoscaling/v1',
    metadata: {
      name,
      ...(namespace === undefined ? {} : { namespace }),
      uid,
      resourceVersion,
      creationTimestamp,
    },
    spec: replicas === 0 ? {} : { replicas },
    status: { replicas: numberAt(object, statusReplicas), ...(selector === '' ? {} : { selector }) },
  };
}

/** Built-in workloads have a selector of their pods. */
function selectorText(object: object): string {
  return printLabelRequirements(replicaSelector(object as Parameters<typeof replicaSelector>[0]));
}

function valueAt(object: object, path: readonly string[]): unknown {
  return path.reduce<unknown>(
    (value, name) => (typeof value === 'object' && value !== null ? (value as Fields)[name] : undefined),
    object,
  );
}

function numberAt(object: object, path: readonly string[]): number {
  const value = valueAt(object, path);
  return typeof value === 'number' ? value : 0;
}

function textAt(object: object, path: readonly string[]): string {
  const value = valueAt(object, path);
  return typeof value === 'string' ? value : '';
}

/** Returns a copy with the value at a path replaced. */
function withValue(object: object, [name, ...rest]: readonly string[], value: unknown): object {
  if (name === undefined) return object;
  const inner = (object as Fields)[name];
  const next =
    rest.length === 0 ? value : withValue(typeof inner === 'object' && inner !== null ? inner : {}, rest, value);
  return { ...object, [name]: next };
}

/** Sets the replica count to that of the Scale that `change` returns. */
export function changeScale<T extends ApiObject>(
  dependencies: WriteDependencies,
  kind: Kind<T>,
  name: ObjectName,
  change: (current: Scale) => Scale,
  context: WriteContext,
): Promise<Scale> {
  return writeScale(
    dependencies,
    kind,
    name,
    (current) => scaled(kind, name, change(scaleOf(kind, current)), current, context),
    context,
  );
}

/** Applies only the replica count to the workload, so that ownership is tracked on the workload's own field. */
export function applyScale(
  dependencies: WriteDependencies,
  kind: Kind,
  name: ObjectName,
  patch: ApplyPatch,
  context: WriteContext,
): Promise<Scale> {
  const scale = readValue(scaleKind, patch.value, context);
  const place = (kind.scale ?? defaultScalePaths).specReplicas;
  // Decoding drops a zero, which is a value to own like any other.
  const replicas = valueAt(patch.value as object, defaultScalePaths.specReplicas) ?? undefined;
  const value = replicas === undefined ? {} : withValue({}, place, replicas);
  const make = (current: StoredObject): object => {
    checkScale(kind, name, scale, current, {});
    const merged = mergeApplied(dependencies, kind, 'scale', { ...patch, value }, current) as object;
    return withValue(merged, place, numberAt(merged, place));
  };
  return writeScale(dependencies, kind, name, make, context);
}

async function writeScale<T extends ApiObject>(
  dependencies: WriteDependencies,
  kind: Kind<T>,
  name: ObjectName,
  make: (current: Stored<T> & StoredObject) => object,
  context: WriteContext,
): Promise<Scale> {
  const outcome = await changeObject(dependencies, {
    kind,
    name,
    part: 'object',
    context,
    through: {
      subresource: 'scale',
      kind: scaleName,
      mergeType: mergeTypeOf(scaleMessage),
      of: scaleOf,
      into: (version, object, changed) => scaled(version, name, readValue(scaleKind, changed, {}), object, {}),
    },
    make,
  });
  if (outcome.kind === 'deleted') throw notFound(groupResource(kind), name.name);
  return scaleOf(kind, decodeStored<T>(await convertOne(kind, outcome.written)));
}

function scaled(kind: Kind, name: ObjectName, scale: Scale, current: StoredObject, context: Strictness): object {
  checkScale(kind, name, scale, current, context);
  return withValue(current, (kind.scale ?? defaultScalePaths).specReplicas, scale.spec.replicas ?? 0);
}

function checkScale(
  kind: Kind,
  place: ObjectName,
  scale: Scale,
  current: StoredObject,
  { fieldValidation }: Strictness,
): void {
  const [{ name }, { spec }] = [place, scale];
  checkPreconditions(kind, place, scale, current, fieldValidation === undefined ? {} : { fieldValidation });
  const errors = new FieldErrorList();
  if ((spec.replicas ?? 0) < 0)
    errors.within('spec', () => errors.invalid('replicas', spec.replicas, 'must be greater than or equal to 0'));
  if (errors.errors.length > 0) throw invalid({ group: 'autoscaling', kind: 'Scale' }, name, errors.errors);
}
