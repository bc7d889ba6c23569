import {
  type Access,
  ApiError,
  type ApiObject,
  type Kind,
  kindOfName,
  kindOfObject,
  lastApplied,
  objectDifference,
  resources,
  type Stored,
  threeWayPatch,
  withLastApplied,
} from '@berth/api';
import { type ObjectName, objectKey, type WriteContext } from '@berth/registry';
import {
  type ApplyMode,
  type Finding,
  type Manifest,
  nearestNames,
  type ObjectPath,
  ScenarioError,
  type StepEffect,
} from '@berth/scenario';
import type { Fork } from './fork.ts';
import { asApplyEntry, presentApplier, withToolMetadata } from './present-applier.ts';

/** A write that a step made in the fork. */
export interface RecordedWrite {
  readonly subject: string;
  /** The permission that it needs in the real cluster. */
  readonly access: Access;
  readonly kind: Kind;
  readonly name: ObjectName;
  readonly before: Stored<ApiObject> | undefined;
  readonly after: Stored<ApiObject> | undefined;
}

/** How long a manifest waits for the CustomResourceDefinition before it to be established. */
const definitionWaitMs = 500;
const manager = 'berth-apply';
/** A withheld object may exist, so only the permission to change it can be checked. */
const withheldEffect = { kind: 'unchanged', detail: 'not simulated, because it is withheld' } as const;

/** Writes objects into a fork, as its user would with `berth delete`, `scale`, and the tool that applies each object. */
export class ObjectWrites {
  readonly writes: RecordedWrite[] = [];
  /** The objects of which the fork cannot tell whether an apply removes fields. */
  readonly warnings: Finding[] = [];
  readonly #fork: Fork;
  readonly #namespace: string;

  /** `namespace` is for objects that name none. */
  constructor(fork: Fork, namespace: string) {
    this.#fork = fork;
    this.#namespace = namespace;
  }

  async apply(manifest: Manifest, mode: ApplyMode): Promise<StepEffect> {
    const { core, skipped, state, world } = this.#fork;
    const find = (): Kind | undefined =>
      core.registry.kinds.all.find(
        ({ apiVersion, kind }) => apiVersion === manifest.apiVersion && kind === manifest.kind,
      );
    if (find() === undefined) await world.timers.sleep(definitionWaitMs);
    const kind = find();
    if (kind === undefined) {
      const subject = `${manifest.kind.toLowerCase()}/${manifest.metadata.name}`;
      const isAggregated = core.cache.of(resources.apiServices).get(manifest.apiVersion.split('/').reverse().join('.'))
        ?.spec.service;
      if (isAggregated === undefined && !state.withheld.has(resources.customResourceDefinitions.resource))
        return {
          kind: 'rejected',
          subject,
          detail: `the cluster does not serve the kind ${manifest.kind} in ${manifest.apiVersion}`,
        };
      skipped.set(`${subject}, whose kind the fork does not serve`, 1);
      return { kind: 'unchanged', subject, detail: 'not simulated' };
    }
    const name = this.#nameOf(kind, manifest.metadata);
    return await this.#attempt(kind, name, async (before, record) => {
      const after = await this.#write(kind, name, manifest, before, mode);
      record(before === undefined ? 'create' : mode === 'replace' ? 'update' : 'patch', after);
      if (before === undefined) return { kind: 'created', detail: 'created' };
      if (mode === 'client' && (lastApplied(before) ?? presentApplier(before)) === undefined)
        await this.#warnOfOmissions(kind, name, manifest, after);
      const detail = differenceText(before, after);
      return detail === '' ? { kind: 'unchanged', detail: 'unchanged' } : { kind: 'changed', detail };
    });
  }

  /** `onRemoving` is called before the deletion. */
  async delete(path: ObjectPath, onRemoving: (kind: Kind, name: ObjectName) => void): Promise<StepEffect> {
    const kind = this.#kindNamed(path.type);
    const name = this.#nameOf(kind, path);
    return await this.#attempt(kind, name, async (before, record) => {
      if (before === undefined && this.#isWithheld(kind, name)) {
        record('delete');
        return withheldEffect;
      }
      onRemoving(kind, name);
      await this.#fork.core.registry.delete(kind, name, { propagation: 'Background' }, this.#contextFor(kind));
      record('delete');
      return { kind: 'deleted', detail: 'deleted' };
    });
  }

  async scale(path: ObjectPath, replicas: number): Promise<StepEffect> {
    const kind = this.#kindNamed(path.type);
    if (!kind.subresources.some(({ name }) => name === 'scale'))
      throw new ScenarioError(`${kind.plural} cannot be scaled`);
    const name = this.#nameOf(kind, path);
    return await this.#attempt(kind, name, async (before, record) => {
      if (before === undefined && this.#isWithheld(kind, name)) {
        record('patch', undefined, 'scale');
        return withheldEffect;
      }
      let from = 0;
      const withReplicas: Parameters<Fork['core']['registry']['scale']>[2] = (scale) => {
        from = scale.spec?.replicas ?? 0;
        return { ...scale, spec: { replicas } };
      };
      await this.#fork.core.registry.scale(kind, name, withReplicas, this.#contextFor(kind));
      record('patch', undefined, 'scale');
      return { kind: from === replicas ? 'unchanged' : 'changed', detail: `replicas ${from} -> ${replicas}` };
    });
  }

  async #attempt(
    kind: Kind,
    name: ObjectName,
    write: (
      before: Stored<ApiObject> | undefined,
      record: (verb: string, after?: Stored<ApiObject>, subresource?: string) => void,
    ) => Promise<Omit<StepEffect, 'subject'>>,
  ): Promise<StepEffect> {
    const { core, skipped } = this.#fork;
    const subject = subjectOf(kind, name);
    let before: Stored<ApiObject> | undefined;
    const record = (verb: string, after?: Stored<ApiObject>, subresource?: string): void => {
      const { group, plural, version } = kind;
      const { name: own, ...scope } = name;
      const resource = {
        group,
        version,
        plural,
        ...scope,
        ...(verb === 'create' ? {} : { name: own }),
        ...(subresource ? { subresource } : {}),
      };
      this.writes.push({ subject, access: { verb, path: '', resource }, kind, name, before, after });
    };
    if (this.#isWithheld(kind, name)) skipped.set(`the present state of ${subject}, which is withheld`, 1);
    try {
      const read = await core.registry.read(kind, name, { kind: 'local' }).catch((error: unknown) => {
        if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
      });
      before = read?.object();
      return { subject, ...(await write(before, record)) };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const isMissing = error.reason === 'NotFound' && error.status.details?.kind === kind.plural;
      const known = isMissing ? core.cache.of(kind.resource).list() : [];
      const nearest = nearestNames(
        objectKey(name),
        known.map(({ metadata }) => objectKey(metadata)),
      );
      return { kind: 'rejected', subject, detail: error.message + nearest };
    }
  }

  async #write(
    kind: Kind,
    name: ObjectName,
    manifest: Manifest,
    current: Stored<ApiObject> | undefined,
    mode: ApplyMode,
  ): Promise<Stored<ApiObject>> {
    const { core, times, world } = this.#fork;
    const { registry } = core;
    const context = this.#contextFor(kind);
    const { fieldManager: _, ...unmanaged } = context;
    const applyOnServer = async (patch: Parameters<typeof registry.apply>[3]) =>
      (await registry.apply(kind, name, 'object', patch, unmanaged)).written.object();
    const applier = current && (mode === 'client' || mode === 'server') ? presentApplier(current) : undefined;
    if (current !== undefined && applier?.manager !== undefined) {
      times.assumed.add(
        `${applier.manager} applies the objects that it manages, and removes the fields that they omit`,
      );
      if (applier.operation !== 'Apply') {
        const managedFields = current.metadata.managedFields?.map((each) =>
          each === applier ? asApplyEntry(each) : each,
        );
        await registry.patch(
          kind,
          name,
          'object',
          { type: 'merge', value: { metadata: { managedFields } } },
          unmanaged,
        );
      }
      return await applyOnServer({
        value: withToolMetadata(manifest, current),
        manager: applier.manager,
        force: mode === 'client',
      });
    }
    if (mode === 'server') return await applyOnServer({ value: manifest, manager, force: false });
    const isReplaced = mode === 'replace' || (mode === 'stack' && ['ConfigMap', 'Secret'].includes(kind.kind));
    const wanted = isReplaced ? manifest : withLastApplied(manifest, name.namespace);
    if (current === undefined) return (await registry.create(kind, name.namespace, wanted, context)).object();
    if (isReplaced) return (await registry.replace(kind, name, 'object', wanted, context)).written.object();
    const { message } = kindOfObject(manifest.apiVersion, manifest.kind) ?? {};
    const value = threeWayPatch(message, { applied: lastApplied(current), current: { ...current }, wanted });
    try {
      return (
        await registry.patch(kind, name, 'object', { type: message ? 'strategic' : 'merge', value }, context)
      ).written.object();
    } catch (error) {
      if (mode !== 'stack' || !(error instanceof ApiError) || !/immutable|may not change/.test(error.message))
        throw error;
      await registry.delete(kind, name, { propagation: 'Background' }, context);
      await world.timers.sleep(definitionWaitMs);
      return (await registry.create(kind, name.namespace, wanted, context)).object();
    }
  }

  /** `berth apply` keeps the fields of an object that nothing has applied, but `kubectl replace` and Terraform do not. */
  async #warnOfOmissions(kind: Kind, name: ObjectName, manifest: Manifest, kept: Stored<ApiObject>): Promise<void> {
    const context = { ...this.#contextFor(kind), dryRun: true };
    const replaced = await this.#fork.core.registry
      .replace(kind, name, 'object', manifest, context)
      .catch((error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
      });
    const omitted = replaced && differenceText(kept, { ...replaced.written.object(), metadata: kept.metadata });
    if (!omitted) return;
    const subject = subjectOf(kind, name);
    const message = `${subject} was not created by apply, so the plan keeps the fields that the file omits; a tool that replaces the object would also change ${omitted}`;
    this.warnings.push({ id: `omitted:${subject}`, check: 'write', severity: 'warning', subject, message, lasting: 1 });
  }

  #isWithheld({ resource }: Kind, { namespace }: ObjectName): boolean {
    return this.#fork.state.withheld.has(resource, namespace);
  }

  #contextFor({ group }: Kind): WriteContext {
    const { header, withheld } = this.#fork.state;
    const { groups, user } = header.requester;
    // Without the roles, the fork cannot tell what the user may grant.
    const isUnchecked = group === resources.roles.group && withheld.has(resources.clusterRoles.resource);
    const requester = { user, groups: isUnchecked ? [...groups, 'system:masters'] : groups };
    return {
      requester,
      cause: `user:${user}`,
      fieldManager: { name: manager, subresource: '' },
      fieldValidation: 'Strict',
    };
  }

  #kindNamed(type: string): Kind {
    const isNamed = ({ plural, resource, shortNames, singular }: Kind): boolean =>
      [plural, resource, singular, ...shortNames].includes(type.toLowerCase());
    const kind = kindOfName(type) ?? this.#fork.core.registry.kinds.all.find(isNamed);
    if (kind === undefined) throw new ScenarioError(`the cluster has no resource type "${type}"`);
    return kind;
  }

  #nameOf(kind: Kind, { name, namespace = this.#namespace }: ObjectName): ObjectName {
    return kind.namespaced ? { namespace, name } : { name };
  }
}

function subjectOf({ singular }: Pick<Kind, 'singular'>, { name, namespace }: ObjectName): string {
  return namespace === undefined ? `${singular}/${name}` : `${singular}/${namespace}/${name}`;
}

/** The first changed fields, such as `containers[web].image web:41 -> web:42`. Empty if none has changed. */
export function differenceText(before: object, after: object): string {
  const { fields, more } = objectDifference(before, after, 2);
  const texts = fields.map(({ after: to = 'unset', before: from = 'unset', field }) => {
    return `${field.replace(/^spec\.(template\.spec\.)?/, '')} ${from} -> ${to}`;
  });
  return [...texts, ...(more > 0 ? [`${more} more`] : [])].join(', ');
}
