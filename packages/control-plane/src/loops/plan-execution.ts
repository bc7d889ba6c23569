import { ApiError, deepEqual, resources, unreachable } from '@berth/api';
import type { AnyObject, Plan, Resource, Write, WriteRejection } from '@berth/controllers';
import type { ChangedPart, DeleteRequest, ObjectName, SiblingGroup, WriteContext, Written } from '@berth/registry';
import type { DeletedObject, PlanWrites } from './cache-barrier.ts';
import type { LoopExtensions, LoopRegistry } from './loop-ports.ts';
import { dryRunFailureOf, evictionFailureOf, failureOf, type WriteFailure } from './write-outcome.ts';

/** The outcome of a plan. Every outcome except `done` stops at the first failed write. */
export type PlanOutcome =
  | { readonly kind: 'done' }
  | { readonly kind: 'refused'; readonly rejection: WriteRejection }
  | { readonly kind: Exclude<WriteFailure, 'refused'>; readonly error: unknown };

export interface PlanExecutionOptions {
  readonly registry: LoopRegistry;
  readonly extensions?: LoopExtensions | undefined;
  readonly context: WriteContext;
  /** Called after each write that succeeded; `name` is the one the registry gave. */
  onWritten(write: Write, name: string): void;
}

type DeleteWrite = Write & { readonly kind: 'delete' };

/** These writes reach the store together, and share one sync of its log. */
const batchSizeMax = 128;
/** Each batch is this many times as large as the one before. */
const batchGrowth = 16;

/** Executes one plan, once. */
export class PlanExecution {
  readonly #options: PlanExecutionOptions;
  /** By uid: the resourceVersion that a later write of this plan to the same object builds on. */
  readonly #versions = new Map<string, string>();
  readonly #deleted: DeletedObject[] = [];
  #revision = 0;
  /** The object of the latest creation, and its equals. */
  #siblings: { readonly object: object; readonly group: SiblingGroup } | undefined;

  constructor(options: PlanExecutionOptions) {
    this.#options = options;
  }

  /** The writes that the cache must contain before the key is reconciled again. */
  get written(): PlanWrites {
    return { revision: this.#revision, deleted: this.#deleted };
  }

  async run({ writes }: Plan): Promise<PlanOutcome> {
    for (const independent of runsOf(writes)) {
      // Slow start with a single write: if the first write is rejected, the others probably would be too.
      for (
        let at = 0, size = 1;
        at < independent.length;
        at += size, size = Math.min(batchSizeMax, size * batchGrowth)
      ) {
        const failure = await this.#executeBatch(independent.slice(at, at + size));
        if (failure !== undefined) return failure;
      }
    }
    return { kind: 'done' };
  }

  async #executeBatch(writes: readonly Write[]): Promise<PlanOutcome | undefined> {
    const outcomes = await Promise.all(writes.map((write) => this.#attempt(write)));
    const failures = outcomes.filter((outcome) => outcome !== undefined);
    // Another failure must not hide a write that may have been applied, or the loop would repeat that write.
    return failures.find(({ kind }) => kind === 'unknown') ?? failures[0];
  }

  async #attempt(write: Write): Promise<PlanOutcome | undefined> {
    try {
      const written = await this.#execute(write);
      this.#options.onWritten(write, written);
      return undefined;
    } catch (error) {
      const failureIn =
        write.kind === 'evict' ? evictionFailureOf : write.kind === 'dryRun' ? dryRunFailureOf : failureOf;
      const failure = failureIn(error);
      if (failure !== 'refused') return { kind: failure, error };
      const { reason, message } = error as { readonly reason: string; readonly message: string };
      return { kind: 'refused', rejection: { write, reason, message } };
    }
  }

  /** Returns the object's name. */
  async #execute(write: Write): Promise<string> {
    const { registry, context } = this.#options;
    switch (write.kind) {
      case 'create':
        return this.#recordWrite(
          await registry.create(registry.kinds.of(write.resource), write.object.metadata.namespace, write.object, {
            ...context,
            siblings: this.#siblingsOf(write.object),
          }),
        );
      case 'update':
        return this.#replace(write.resource, 'object', write.object);
      case 'updateStatus':
        return this.#replace(
          write.resource,
          write.alsoAnnotations === true ? 'status-and-labels' : 'status',
          write.object,
        );
      case 'finalizeNamespace':
        return this.#finalize(write.object);
      case 'delete':
        return this.#delete(write);
      case 'evict':
        return this.#evict(write.object);
      case 'dryRun': {
        const { pod, replaces } = write;
        await registry.create(resources.pods, pod.metadata.namespace, pod, { ...context, dryRun: true, replaces });
        return '';
      }
      case 'event':
        return write.about.metadata.name;
      default:
        return unreachable(write);
    }
  }

  #siblingsOf(object: object): SiblingGroup {
    if (this.#siblings === undefined || !deepEqual(this.#siblings.object, object))
      this.#siblings = { object, group: {} };
    return this.#siblings.group;
  }

  async #replace(resource: Resource, part: ChangedPart, object: AnyObject): Promise<string> {
    const { registry, context, extensions } = this.#options;
    const latest = this.#latest(object);
    if (extensions?.has(resource) === true) {
      this.#versions.set(object.metadata.uid, await extensions.update(resource, latest));
      return object.metadata.name;
    }
    const kind = registry.kinds.of(resource);
    // Controllers change only the metadata or status of custom resources. The rest may be stored in an older version.
    const { metadata, status } = latest as AnyObject & { readonly status?: object };
    const changed = part === 'object' ? { metadata } : { metadata, status };
    const { written } =
      kind.isCustom === true
        ? await registry.modify(kind, nameOf(object), part, (now) => ({ ...now, ...changed }), context)
        : await registry.replace(kind, nameOf(object), part, latest, context);
    return this.#recordWrite(written, object.metadata);
  }

  async #finalize(namespace: AnyObject): Promise<string> {
    const { registry, context } = this.#options;
    const { written } = await registry.finalizeNamespace(namespace.metadata.name, this.#latest(namespace), context);
    return this.#recordWrite(written);
  }

  async #evict(pod: AnyObject): Promise<string> {
    const { registry, context } = this.#options;
    await registry.evict(nameOf(pod), { deleteOptions: { preconditions: { uid: pod.metadata.uid } } }, context);
    return pod.metadata.name;
  }

  async #delete(write: DeleteWrite): Promise<string> {
    const { resource, key, uid } = write;
    const [name = '', namespace] = key.split('/').reverse();
    const { registry, context, extensions } = this.#options;
    const place = { name, ...(namespace === undefined ? {} : { namespace }) };
    if (extensions?.has(resource) === true) {
      await extensions.delete(resource, place, this.#deleteRequest(write));
      return name;
    }
    const outcome = await registry
      .delete(registry.kinds.of(resource), place, this.#deleteRequest(write), context)
      .catch((error: unknown) => {
        // Another client has already deleted the object.
        if (error instanceof ApiError && error.reason === 'NotFound') return undefined;
        throw error;
      });
    if (outcome === undefined) this.#deleted.push({ resource, key, uid });
    else this.#recordWrite(outcome.written, { name, uid });
    return name;
  }

  #deleteRequest({ uid, resourceVersion, gracePeriodSeconds, propagation, disruption }: DeleteWrite): DeleteRequest {
    const version = resourceVersion === undefined ? undefined : (this.#versions.get(uid) ?? resourceVersion);
    return {
      preconditions: { uid, ...(version === undefined ? {} : { resourceVersion: version }) },
      ...(gracePeriodSeconds === undefined ? {} : { gracePeriodSeconds }),
      ...(propagation === undefined ? {} : { propagation }),
      ...(disruption === undefined ? {} : { disruption }),
    };
  }

  /** Callers that know the name and uid pass them, which avoids parsing the object. */
  #recordWrite(
    written: Written,
    { name, uid }: Pick<AnyObject['metadata'], 'name' | 'uid'> = written.object().metadata,
  ): string {
    this.#versions.set(uid, String(written.modRevision));
    this.#revision = Math.max(this.#revision, written.modRevision);
    return name;
  }

  /** The object with the resourceVersion that an earlier write of this plan gave it. */
  #latest<T extends AnyObject>(object: T): T {
    const resourceVersion = this.#versions.get(object.metadata.uid);
    return resourceVersion === undefined ? object : { ...object, metadata: { ...object.metadata, resourceVersion } };
  }
}

/** Splits into runs of writes that do not depend on each other: one kind, one resource, no object twice. */
function runsOf(writes: readonly Write[]): readonly (readonly Write[])[] {
  const runs: Write[][] = [];
  let before: Write | undefined;
  let uids = new Set<string>();
  for (const write of writes) {
    const uid = uidOf(write);
    if (before === undefined || !canRunTogether(before, write) || (uid !== undefined && uids.has(uid))) {
      runs.push([]);
      uids = new Set();
    }
    runs.at(-1)?.push(write);
    if (uid !== undefined) uids.add(uid);
    before = write;
  }
  return runs;
}

function canRunTogether(left: Write, right: Write): boolean {
  return left.kind === right.kind && resourceOf(left) === resourceOf(right);
}

function resourceOf(write: Write): string | undefined {
  return 'resource' in write ? write.resource : undefined;
}

function uidOf(write: Write): string | undefined {
  if (write.kind === 'delete') return write.uid;
  return 'object' in write ? write.object.metadata.uid : undefined;
}

function nameOf({ metadata: { namespace, name } }: AnyObject): ObjectName {
  return { name, ...(namespace === undefined ? {} : { namespace }) };
}
