import type { ApiObject, Kind } from '@berth/api';
import type { Consistency, Revision } from '@berth/store';
import type { DeleteRequest, Registry, WriteContext } from '../../../packages/registry/src/contract/registry.ts';
import type { ObjectName, StoredObject } from '../../../packages/registry/src/contract/stored-object.ts';
import { decodeStored } from '../../../packages/registry/src/contract/stored-object.ts';
import { selectionOf } from '../../../packages/registry/src/read/object-selection.ts';

export interface ObjectRef extends ObjectName {
  /** `pods`, `deployments.apps`. */
  readonly resource: string;
}

type Change = (current: StoredObject) => unknown;

/** A wrapper of the registry for tests: it takes resource names instead of kinds, and returns parsed objects. */
export class PlainObjects {
  readonly typed: Registry;

  constructor(registry: Registry) {
    this.typed = registry;
  }

  async get(ref: ObjectRef, freshness: Consistency): Promise<StoredObject> {
    return decodeStored(await this.typed.read(this.#kind(ref), ref, freshness));
  }

  async list(
    resource: string,
    namespace: string | undefined,
    fresh: Consistency,
  ): Promise<{ readonly revision: Revision; readonly items: readonly StoredObject[] }> {
    const kind = this.typed.kinds.of(resource);
    const selection = selectionOf(kind, namespace === undefined ? {} : { namespace });
    const { revision, items } = await this.typed.list(kind, selection, {}, fresh);
    return { revision, items: items.map((item) => decodeStored(item)) };
  }

  async create(
    resource: string,
    namespace: string | undefined,
    value: unknown,
    context: WriteContext,
  ): Promise<StoredObject> {
    return decodeStored(await this.typed.create(this.typed.kinds.of(resource), namespace, value, context));
  }

  async update(ref: ObjectRef, value: unknown, context: WriteContext): Promise<StoredObject> {
    return decodeStored((await this.typed.replace(this.#kind(ref), ref, 'object', value, context)).written);
  }

  async updateStatus(ref: ObjectRef, value: unknown, context: WriteContext): Promise<StoredObject> {
    return decodeStored((await this.typed.replace(this.#kind(ref), ref, 'status', value, context)).written);
  }

  /** Undefined when there was nothing to do. */
  async modify(
    ref: ObjectRef,
    part: Parameters<Registry['modify']>[2],
    change: Change,
    context: WriteContext,
  ): Promise<StoredObject | undefined> {
    let hasChange = false;
    const make = (current: ApiObject): unknown => {
      const next = change(current as StoredObject);
      hasChange = next !== undefined;
      return next;
    };
    const { written } = await this.typed.modify(this.#kind(ref), ref, part, make, context);
    return hasChange ? decodeStored(written) : undefined;
  }

  /** Returns the object marked for deletion, or undefined if it was deleted. */
  async delete(ref: ObjectRef, request: DeleteRequest, context: WriteContext): Promise<StoredObject | undefined> {
    const { kind, written } = await this.typed.delete(this.#kind(ref), ref, request, context);
    return kind === 'deleted' ? undefined : decodeStored(written);
  }

  async bind(namespace: string, pod: string, uid: string, nodeName: string, context: WriteContext): Promise<void> {
    await this.typed.bind({ namespace, pod, uid, nodeName }, context);
  }

  #kind({ resource }: ObjectRef): Kind {
    return this.typed.kinds.of(resource);
  }
}
