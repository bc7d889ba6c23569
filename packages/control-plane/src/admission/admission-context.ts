import {
  type AdmissionAttributes,
  type ApiObject,
  type AuthorizeFn,
  expressionValues,
  type GroupVersionResource,
  type Kind,
  type ParamSource,
  resources,
} from '@berth/api';
import type { AdmissionSubject, KindDirectory, ObjectCache, Requester } from '@berth/registry';

type Fields = Readonly<Record<string, unknown>>;
type ExpressionValues = ReturnType<typeof expressionValues>;

export interface AdmissionContextDependencies {
  readonly cache: ObjectCache;
  readonly kinds: KindDirectory;
  /** Waits until the cache is linearizable. */
  newest(): Promise<void>;
  /** Returns the requester's permissions according to the cached roles. */
  authorizerFor(requester: Requester): AuthorizeFn;
}

/** All versions of a resource, the given one first. */
export function versionsOf(kinds: KindDirectory, kind: Kind): readonly Kind[] {
  const others = kinds.all.filter(({ group, plural }) => group === kind.group && plural === kind.plural);
  return [kind, ...others.filter(({ version }) => version !== kind.version)];
}

export function resourceOf({ group, plural, version }: Kind): GroupVersionResource {
  return { group, version, resource: plural };
}

/** The current state of an admission request and the objects related to it. Recreated when the object changes. */
export class AdmissionContext {
  readonly subject: AdmissionSubject;
  readonly attributes: AdmissionAttributes;
  readonly namespaceLabels: Readonly<Record<string, string>> | undefined;
  readonly #parts: AdmissionContextDependencies;
  readonly #kinds: readonly Kind[];
  readonly #namespace: Fields | null;
  readonly #values = new Map<string, Promise<ExpressionValues>>();

  private constructor(
    parts: AdmissionContextDependencies,
    subject: AdmissionSubject,
    attributes: AdmissionAttributes,
    namespace: ApiObject | undefined,
  ) {
    this.#parts = parts;
    this.subject = subject;
    this.attributes = attributes;
    this.#kinds = versionsOf(parts.kinds, subject.kind);
    this.#namespace = (namespace as Fields | undefined) ?? null;
    this.namespaceLabels = attributes.namespace === undefined ? undefined : (namespace?.metadata.labels ?? {});
  }

  static async of(parts: AdmissionContextDependencies, subject: AdmissionSubject): Promise<AdmissionContext> {
    const attributes = await subject.attributes(subject.kind);
    return new AdmissionContext(parts, subject, attributes, await namespaceOf(parts, attributes));
  }

  get versions(): readonly GroupVersionResource[] {
    return this.#kinds.map(resourceOf);
  }

  kindOf({ version }: GroupVersionResource): Kind {
    return this.#kinds.find((kind) => kind.version === version) ?? this.subject.kind;
  }

  async shown(version: GroupVersionResource): Promise<AdmissionAttributes> {
    const kind = this.kindOf(version);
    return kind === this.subject.kind ? this.attributes : await this.subject.attributes(kind);
  }

  /** The variables that are available to CEL expressions. */
  values(version: GroupVersionResource): Promise<ExpressionValues> {
    const known = this.#values.get(version.version) ?? this.#valuesIn(version);
    this.#values.set(version.version, known);
    return known;
  }

  settings({
    apiVersion = '',
    kind: name = '',
  }: {
    readonly apiVersion?: string;
    readonly kind?: string;
  }): ParamSource | undefined {
    const kind = this.#parts.kinds.all.find((one) => one.apiVersion === apiVersion && one.kind === name);
    if (kind === undefined) return undefined;
    return { namespaced: kind.namespaced, objects: this.#parts.cache.of(kind).list() };
  }

  async #valuesIn(version: GroupVersionResource): Promise<ExpressionValues> {
    return expressionValues({
      attributes: await this.shown(version),
      namespace: this.#namespace,
      authorize: this.#parts.authorizerFor(this.subject.context.requester),
    });
  }
}

/** The namespace of the object. For a Namespace, this is the submitted object itself. */
async function namespaceOf(
  { cache, newest }: AdmissionContextDependencies,
  { namespace, object, oldObject, resource }: AdmissionAttributes,
): Promise<ApiObject | undefined> {
  if (namespace === undefined) return undefined;
  if (resource.group === '' && resource.resource === 'namespaces')
    return ((object ?? oldObject) as ApiObject | null) ?? undefined;
  const namespaces = cache.of(resources.namespaces);
  const known = namespaces.get(namespace);
  if (known !== undefined) return known;
  // Another server may just have created the namespace, and its labels must still apply.
  await newest();
  return namespaces.get(namespace);
}
