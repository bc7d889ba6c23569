import type { FaultList } from '../errors/fault-list.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import type { WarningList } from '../schema/field-warnings.ts';
import type { Int64 } from '../schema/int64.ts';
import type { Draft, Message } from '../schema/message.ts';
import type { ApiObject } from './api-object.ts';
import type { KindConversion } from './kind-conversion.ts';
import { messageForm, type ObjectForm } from './object-form.ts';
import type { Column } from './table-column.ts';

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';

export interface GroupVersionKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}

/** A method's type, so that a kind of one object type fits where any kind is wanted. */
type FieldReader<T> = { read(object: T): string | undefined }['read'];

/** A sub-resource, e.g. `pods/log` or `deployments/scale`. */
export interface Subresource {
  readonly name: string;
  readonly verbs: readonly Verb[];
  /** Of the bodies; absent: those of the kind itself. */
  readonly body?: GroupVersionKind;
}

/** Why a pod ends that did not want to. */
export interface Disruption {
  /** One word, e.g. `PreemptionByScheduler`. */
  readonly reason: string;
  readonly message: string;
}

/** How objects of a kind end, where it is more than being removed. */
export interface KindEnding<T extends ApiObject> {
  /** Seconds from the request to the deadline of an orderly end; 0 when it may go at once. `asked`: by the request. */
  graceSeconds?(object: T, asked: Int64 | undefined): Int64;
  /** Changes the object that is marked for deletion, e.g. its phase. `now` is a time stamp. */
  mark?(object: Draft<T>, by: { readonly disruption: Disruption | undefined; readonly now: string }): void;
  /** The mark is no change of what is desired. */
  readonly keepsGeneration?: true;
  /** Whether something besides the finalizers in its metadata keeps a marked object. */
  isHeld?(object: T): boolean;
}

/** A part of the specification that has a sub-resource of its own. Methods, for the same reason as above. */
export interface SpecPart<T> {
  /** `old` with what belongs to this part as `sent` has it. */
  merged(old: T, sent: T): T;
  checkUpdate(object: T, old: T, faults: FaultList): void;
}

/** Fields that the sub-resource `scale` shows, each as the names on the way to it. */
export interface ScalePlaces {
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** A selector as text. */
  readonly labelSelector?: readonly string[];
}

/**
 * Everything that one kind adds to the generic engine. A kind is one constant in one file; the table in `kinds.ts` lists them.
 * The functions are pure; those that take a draft change it in place.
 */
export interface KindRules<T extends ApiObject> extends GroupVersionKind {
  readonly message: Message<T>;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly namespaced: boolean;
  readonly verbs: readonly Verb[];
  readonly subresources: readonly Subresource[];
  /** Syntax of `metadata.name`; answers undefined or what is wrong. */
  nameFault(name: string): string | undefined;
  /** Defaults of a bare object that its messages do not give themselves (templates of the same message stay without). */
  fill?(object: Draft<T>): void;
  /** Sets what only the server may say on creation, e.g. the first status. Runs on a defaulted object that has its name. */
  prepareForCreate?(object: Draft<T>): void;
  /** Takes over from `old` what an update may not touch, besides the status. */
  prepareForUpdate?(object: Draft<T>, old: T): void;
  /** The status to store for a write to `/status`, where the server adds to it. `now` is a time stamp. */
  completedStatus?(object: T, old: T, now: string): object | undefined;
  /** Bodies are JSON or YAML: there is no protobuf form. */
  readonly jsonOnly?: true;
  /** Made by a definition that somebody brought along: no strategic merge patches, and PUT wants a resourceVersion. */
  readonly isCustom?: true;
  /** Default: the kind with `List` behind it. */
  readonly listKind?: string;
  /** Default: what the message says. */
  readonly form?: ObjectForm;
  /** Objects lie in the store in another form than this kind shows. */
  readonly conversion?: KindConversion;
  /** Where the number of replicas stands; default: `spec.replicas`, `status.replicas` and `spec.selector`. */
  readonly scale?: ScalePlaces;
  /** Whether an update raises `metadata.generation`; absent: the kind has no generation. */
  specChanged?(object: T, old: T): boolean;
  /** Rules that hold for a new object alone. */
  checkCreate?(object: T, faults: FaultList): void;
  /** Warnings for a new object alone. */
  warnOfCreate?(object: T, warnings: WarningList): void;
  /** Rules about what may change. The new object was already checked by itself. */
  checkUpdate?(object: T, old: T, faults: FaultList): void;
  checkStatusUpdate?(object: T, old: T, faults: FaultList): void;
  /**
   * Rules about the consistency of a status that a client writes. Berth's own controllers are exempt: a rejected write
   * would stop them for this object, and nobody could correct the request.
   */
  checkClientStatus?(object: T, old: T, faults: FaultList): void;
  /** What `checkUpdate` forbids and a sub-resource of this name is for. */
  readonly specParts?: Readonly<Record<string, SpecPart<T>>>;
  /** Writes to `/status` leave the labels alone; those of other kinds may change them. */
  readonly statusKeepsLabels?: true;
  /** Told with every answer about the kind: what to use instead. */
  readonly deprecated?: string;
  /** PUT makes an object that is not there yet. */
  readonly createdByUpdate?: true;
  /** DELETE answers the object also when it is gone at once, not a `Success`. */
  readonly deletionShowsObject?: true;
  readonly ending?: KindEnding<T>;
  /** Objects are stored and shown, but nothing acts on them yet: what whoever makes one is told, as half a sentence. */
  readonly unheeded?: string;
  /** The table of `kubectl get`, without the namespace. */
  readonly columns: readonly Column<T>[];
  /** Fields that field selectors may name, besides metadata.name and metadata.namespace. An absent field is the empty text. */
  readonly selectableFields: Readonly<Record<string, FieldReader<T>>>;
}

export interface Kind<T extends ApiObject = ApiObject> extends KindRules<T> {
  readonly form: ObjectForm;
  /** `v1`, `apps/v1`. */
  readonly apiVersion: string;
  /** `PodList`. */
  readonly listKind: string;
  /** `pods`, `deployments.apps`: how store keys, messages and code name the resource. */
  readonly resource: string;
  /** PUT and PATCH of the object leave the status alone, and those of `/status` all else. */
  readonly hasStatus: boolean;
}

export function kind<T extends ApiObject>(rules: KindRules<NoInfer<T>>): Kind<T> {
  return {
    form: messageForm(rules.message),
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

/** Requests to the programs behind an object, with any method. */
export function proxySubresource(body: string): Subresource {
  return {
    name: 'proxy',
    verbs: ['create', 'delete', 'get', 'patch', 'update'],
    body: { group: '', version: 'v1', kind: body },
  };
}

/** The usual answer to what counts as a change of what is desired: everything but metadata and status. */
export function specDiffers(object: ApiObject, old: ApiObject): boolean {
  return !deepEqual(spec(object), spec(old));
}

function spec(object: ApiObject): object {
  return { ...object, metadata: undefined, status: undefined };
}
