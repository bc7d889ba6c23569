import type { FieldErrorList } from '../errors/field-error-list.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import type { WarningList } from '../schema/field-warnings.ts';
import type { Int64 } from '../schema/int64.ts';
import type { Draft, Message } from '../schema/message.ts';
import type { ApiObject } from './api-object.ts';
import type { KindConversion } from './kind-conversion.ts';
import { builtInSchema, type ObjectSchema } from './object-schema.ts';
import type { Column } from './table-column.ts';

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';

export interface GroupVersionKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}

/** Declared as a method for bivariance, so that a `Kind<T>` is assignable to `Kind`. */
type FieldReader<T> = { read(object: T): string | undefined }['read'];

/** A subresource, e.g. `pods/log` or `deployments/scale`. */
export interface Subresource {
  readonly name: string;
  readonly verbs: readonly Verb[];
  /** The kind of its request and response bodies. Default: the parent's kind. */
  readonly body?: GroupVersionKind;
}

/** The reason for the involuntary termination of a pod. */
export interface Disruption {
  /** One word, e.g. `PreemptionByScheduler`. */
  readonly reason: string;
  readonly message: string;
}

/** Graceful deletion, for kinds whose objects are not simply removed. */
export interface GracefulDeletion<T extends ApiObject> {
  /** The grace period in seconds; 0 to delete immediately. `asked` is the value in the request. */
  graceSeconds?(object: T, asked: Int64 | undefined): Int64;
  /** Updates an object that is being marked for deletion, e.g. its phase. `now` is a timestamp. */
  mark?(object: Draft<T>, by: { readonly disruption: Disruption | undefined; readonly now: string }): void;
  /** Marking an object for deletion does not increment its generation. */
  readonly keepsGeneration?: true;
  /** Whether something other than `metadata.finalizers` blocks the deletion of a marked object. */
  isHeld?(object: T): boolean;
}

/** A part of the spec that has its own subresource. Declared with methods for bivariance. */
export interface SpecPart<T> {
  /** Returns `old` with this part taken from `sent`. */
  merged(old: T, sent: T): T;
  checkUpdate(object: T, old: T, errors: FieldErrorList): void;
}

/** The paths of the fields that the `scale` subresource exposes. */
export interface ScalePaths {
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** The path of a label selector in string form. */
  readonly labelSelector?: readonly string[];
}

/**
 * Everything that one kind adds to the generic machinery. A kind is one constant in one file, listed in `resources.ts`.
 * The functions are pure, except that those that take a draft modify it in place.
 */
export interface KindRules<T extends ApiObject> extends GroupVersionKind {
  readonly message: Message<T>;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  readonly namespaced: boolean;
  readonly verbs: readonly Verb[];
  readonly subresources: readonly Subresource[];
  /** Validates `metadata.name`; returns the error, or undefined. */
  nameError(name: string): string | undefined;
  /** Defaults that apply only to a top-level object, not to templates that use the same message. */
  fill?(object: Draft<T>): void;
  /** Sets server-owned fields on creation, e.g. the initial status. The object is defaulted and has its name. */
  prepareForCreate?(object: Draft<T>): void;
  /** An object starts an operation, and only its status records the end. */
  readonly runsOnce?: boolean;
  /** Restores from `old` the fields, other than the status, that an update may not change. */
  prepareForUpdate?(object: Draft<T>, old: T): void;
  /** The status to store for a write to `/status`, if the server adds to it. `now` is a timestamp. */
  completedStatus?(object: T, old: T, now: string): object | undefined;
  /** Bodies are JSON or YAML: there is no protobuf form. */
  readonly jsonOnly?: true;
  /** A client's unknown or duplicate field is an error, whatever `fieldValidation` it asks for. */
  readonly rejectsUnknownFields?: true;
  /** A custom resource: it has no strategic merge patches, and PUT requires a resourceVersion. */
  readonly isCustom?: true;
  /** Default: the kind followed by `List`. */
  readonly listKind?: string;
  /** Default: derived from the message. */
  readonly form?: ObjectSchema;
  /** Set if objects must be converted between the stored form and this version. */
  readonly conversion?: KindConversion;
  /** The paths for the `scale` subresource. Default: `spec.replicas`, `status.replicas` and `spec.selector`. */
  readonly scale?: ScalePaths;
  /** Whether an update raises `metadata.generation`; absent: the kind has no generation. */
  specChanged?(object: T, old: T): boolean;
  /** Validation that applies only on creation. */
  checkCreate?(object: T, errors: FieldErrorList): void;
  /** Warnings that apply only on creation. */
  warnOnCreate?(object: T, warnings: WarningList): void;
  /** Validates what an update changes. The new object has already been validated by itself. */
  checkUpdate?(object: T, old: T, errors: FieldErrorList): void;
  checkStatusUpdate?(object: T, old: T, errors: FieldErrorList): void;
  /**
   * Rules about the consistency of a status that a client writes. Berth's own controllers are exempt: a rejected write
   * would stop them for this object, and no user could correct the request.
   */
  checkClientStatus?(object: T, old: T, errors: FieldErrorList): void;
  /** Parts of the spec that `checkUpdate` protects and that a subresource can change, by subresource name. */
  readonly specParts?: Readonly<Record<string, SpecPart<T>>>;
  /** Writes to `/status` leave the labels alone; those of other kinds may change them. */
  readonly statusKeepsLabels?: true;
  /** A deprecation warning that names the replacement. It is sent with every response for the kind. */
  readonly deprecated?: string;
  /** PUT creates the object if it does not exist. */
  readonly createdByUpdate?: true;
  /** DELETE returns the object instead of a `Success` status, even if it was removed immediately. */
  readonly deleteReturnsObject?: true;
  readonly deletion?: GracefulDeletion<T>;
  /** Set if objects are stored but nothing acts on them yet. It completes the warning "… objects are stored, but". */
  readonly noEffect?: string;
  /** The table of `kubectl get`, without the namespace. */
  readonly columns: readonly Column<T>[];
  /**
   * The fields that field selectors support, besides metadata.name and metadata.namespace. An absent field is the empty
   * string.
   */
  readonly selectableFields?: Readonly<Record<string, FieldReader<T>>>;
}

export interface Kind<T extends ApiObject = ApiObject> extends KindRules<T> {
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly selectableFields: Readonly<Record<string, FieldReader<T>>>;
  readonly form: ObjectSchema;
  /** `v1`, `apps/v1`. */
  readonly apiVersion: string;
  /** `PodList`. */
  readonly listKind: string;
  /** `pods`, `deployments.apps`: how store keys, messages and code name the resource. */
  readonly resource: string;
  /**
   * The kind has a status subresource: writes to the object ignore the status, and writes to `/status` ignore the rest.
   */
  readonly hasStatus: boolean;
}

export function kind<T extends ApiObject>(rules: KindRules<NoInfer<T>>): Kind<T> {
  return {
    form: builtInSchema(rules.message),
    shortNames: [],
    categories: [],
    selectableFields: {},
    ...rules,
    apiVersion: rules.group === '' ? rules.version : `${rules.group}/${rules.version}`,
    listKind: rules.listKind ?? `${rules.kind}List`,
    resource: rules.group === '' ? rules.plural : `${rules.plural}.${rules.group}`,
    hasStatus: rules.subresources.includes(statusSubresource),
  };
}

export const allVerbs: readonly Verb[] = [
  'create',
  'delete',
  'deletecollection',
  'get',
  'list',
  'patch',
  'update',
  'watch',
];

/** PUT, PATCH and GET of the status alone. */
export const statusSubresource: Subresource = { name: 'status', verbs: ['get', 'patch', 'update'] };

export const scaleSubresource: Subresource = {
  name: 'scale',
  verbs: ['get', 'patch', 'update'],
  body: { group: 'autoscaling', version: 'v1', kind: 'Scale' },
};

/** Proxies requests of any method to the server behind an object. */
export function proxySubresource(body: string): Subresource {
  return {
    name: 'proxy',
    verbs: ['create', 'delete', 'get', 'patch', 'update'],
    body: { group: '', version: 'v1', kind: body },
  };
}

/** The usual test for a spec change: anything other than metadata and status differs. */
export function specDiffers(object: ApiObject, old: ApiObject): boolean {
  return !deepEqual(spec(object), spec(old));
}

function spec(object: ApiObject): object {
  return { ...object, metadata: undefined, status: undefined };
}
