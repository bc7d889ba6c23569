import type { Applied } from '../../src/apply/applied-object.ts';
import {
  type ApiObject,
  applyObject,
  decodeObject,
  ignoredFields,
  type Kind,
  kinds,
  managedFieldsAfterUpdate,
  mergeTypeOf,
} from '../../src/index.ts';

type Fields = Readonly<Record<string, unknown>>;

/** One apply or update request by the named manager; to `/status` if `status` is set. */
export interface Step {
  readonly apply?: string;
  readonly update?: string;
  readonly force?: boolean;
  readonly status?: boolean;
  readonly object: Fields;
}

/** Runs requests on one object as the server does, but without defaulting. The clock advances one second per step. */
export class History {
  readonly #kind: Kind;
  #stored: Fields | undefined;
  #second = 0;

  constructor(resource: string) {
    const kind = kinds.find((each) => each.resource === resource);
    if (kind === undefined) throw new Error(`no kind ${resource}`);
    this.#kind = kind;
  }

  /** The next object, or the fields in conflict as `holder path`. */
  take(step: Step): Fields | readonly string[] {
    const outcome = this.play(step);
    if (outcome.kind === 'applied') return outcome.object;
    return outcome.conflicts.map(({ owner, path }) => `${owner.name} ${path.join(' ')}`);
  }

  play({ apply, update, force = false, status = false, object }: Step): Applied {
    const kind = this.#kind;
    const { apiVersion } = kind;
    const body = {
      apiVersion,
      kind: kind.kind,
      ...object,
      metadata: { name: 'one', ...(object['metadata'] as Fields) },
    };
    this.#second += 1;
    const writing = {
      type: mergeTypeOf(kind.message),
      apiVersion,
      manager: apply ?? update ?? '',
      subresource: status ? 'status' : '',
      ignored: ignoredFields(kind, status ? 'status' : 'object'),
      time: `2026-01-01T00:00:${String(this.#second).padStart(2, '0')}Z`,
    };
    if (apply === undefined) {
      const next = decoded(kind, body);
      const managedFields = managedFieldsAfterUpdate(writing, this.#stored, next);
      this.#stored = { ...next, metadata: { ...next.metadata, managedFields } };
    } else {
      const outcome = applyObject({ ...writing, force }, this.#stored, body);
      if (outcome.kind === 'conflicts') return outcome;
      this.#stored = decoded(kind, outcome.object);
    }
    return { kind: 'applied', object: this.#stored };
  }

  /** The owned fields, by `manager operation`. */
  get owners(): Readonly<Record<string, unknown>> {
    const { managedFields = [] } = (this.#stored?.['metadata'] ?? {}) as ApiObject['metadata'];
    return Object.fromEntries(
      managedFields.map(({ manager, operation, subresource, fieldsV1 }) => [
        [manager, operation, subresource].filter((part) => part !== undefined).join(' '),
        fieldsV1,
      ]),
    );
  }
}

function decoded(kind: Kind, value: unknown): ApiObject & Fields {
  return decodeObject(kind, value).object as ApiObject & Fields;
}
