import {
  type Access,
  defaultFlowSchemas,
  defaultPriorityLevels,
  type FlowSchema,
  type FlowSchemaSpec,
  hasDefaultSpec,
  isMandatoryFlowObject,
  matchesFlowSchema,
  type PriorityLevelConfiguration,
  resources,
  tooManyRequests,
} from '@berth/api';
import type { ObjectCache, Requester } from '@berth/registry';
import type { World } from '@berth/world';
import type { Registry as MetricsRegistry } from 'prom-client';
import { isSuperuser } from '../authz/authorization.ts';
import { type FlowCounts, type FlowMetrics, flowMetrics } from './flow-metrics.ts';
import { type Flow, type PriorityLevel, PriorityLevels } from './priority-levels.ts';
import { holderOf } from './shared-capacity.ts';

export interface FlowControlOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange'>;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly metrics: MetricsRegistry;
  /** Requests that all limited levels together serve at once. */
  readonly seats: number;
}

/** A flow schema whose priority level exists. */
interface ActiveSchema {
  readonly name: string;
  readonly spec: FlowSchemaSpec;
  readonly level: PriorityLevel;
  readonly counts: FlowCounts;
  /** The response headers that name the schema and its level. */
  readonly headers: Readonly<Record<string, string>>;
}

/** The flow schema and the flow of a request. */
export interface Classification {
  readonly schema: ActiveSchema;
  readonly flow: Flow;
}

const { flowSchemas, priorityLevelConfigurations } = resources;

/** API Priority and Fairness: sorts requests into flows by the cluster's FlowSchemas, and gives them seats of their priority levels. */
export class FlowControl implements Disposable {
  readonly #options: FlowControlOptions;
  readonly #levels: PriorityLevels;
  readonly #metrics: FlowMetrics;
  readonly #following: Disposable;
  /** By precedence. */
  #schemas: readonly ActiveSchema[] = [];
  #isOutdated = true;

  constructor(options: FlowControlOptions) {
    this.#options = options;
    this.#levels = new PriorityLevels(options.seats, options.world.timers);
    this.#metrics = flowMetrics(options.metrics, () => ({
      counts: this.#current().map(({ counts }) => counts),
      levels: this.#levels,
    }));
    this.#following = options.cache.onChange(
      () => {
        this.#isOutdated = true;
        // Waiting requests may have seats now.
        queueMicrotask(() => this.#current());
      },
      { resources: [flowSchemas.resource, priorityLevelConfigurations.resource] },
    );
  }

  /** Administrators and servers are exempt regardless of the stored objects. */
  classify(requester: Requester, access: Access): Classification {
    const schemas = this.#current();
    const matched = isSuperuser(requester)
      ? undefined
      : schemas.find(({ spec }) => matchesFlowSchema(spec, requester, access));
    const fallback = isSuperuser(requester) ? 'exempt' : 'catch-all';
    const schema = matched ?? (schemas.find(({ name }) => name === fallback) as ActiveSchema);
    const method = schema.spec.distinguisherMethod?.type;
    const distinguisher =
      method === 'ByUser' ? holderOf(requester) : method === 'ByNamespace' ? access.resource?.namespace : '';
    return { schema, flow: { key: `${schema.name}/${distinguisher ?? ''}`, hasShare: method !== undefined } };
  }

  /** A seat if the request need not wait. Dispose of it once. */
  take({ flow, schema }: Classification): Disposable | undefined {
    if (schema.level.isExempt) return counted(schema.counts, undefined);
    const seat = this.#levels.take(schema.level, flow);
    return seat === undefined ? undefined : counted(schema.counts, seat);
  }

  /** Queues a request for which `take` had no seat. Rejects with 429. */
  async wait({ flow, schema: { counts, level, name } }: Classification, signal: AbortSignal): Promise<Disposable> {
    const { clock } = this.#options.world;
    const startedMs = clock.monotonicMs();
    counts.waiting += 1;
    const outcome = await this.#levels.wait(level, flow, signal);
    counts.waiting -= 1;
    this.#metrics.waited(counts.labels, (clock.monotonicMs() - startedMs) / 1000, typeof outcome !== 'string');
    if (typeof outcome !== 'string') return counted(counts, outcome);
    this.#metrics.rejected(counts.labels, outcome);
    const place = `flow schema ${name}, priority level ${level.name}`;
    throw tooManyRequests(`Too many requests, please try again later (${outcome}: ${place}).`, 1);
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
  }

  #current(): readonly ActiveSchema[] {
    if (!this.#isOutdated) return this.#schemas;
    this.#isOutdated = false;
    const { cache } = this.#options;
    this.#levels.configure(withDefaults(cache.of(priorityLevelConfigurations).list(), defaultPriorityLevels));
    const before = new Map(this.#schemas.map((schema) => [schema.name, schema]));
    const schemas = withDefaults(cache.of(flowSchemas).list(), defaultFlowSchemas).flatMap(
      ({ metadata: { name = '', uid = '' }, spec }) => {
        const level = this.#levels.byName.get(spec?.priorityLevelConfiguration.name ?? '');
        if (spec === undefined || level === undefined) return [];
        const known = before.get(name);
        const labels = { flow_schema: name, priority_level: level.name };
        const counts = known?.level === level ? known.counts : { labels, dispatched: 0, executing: 0, waiting: 0 };
        const headers = { 'x-kubernetes-pf-flowschema-uid': uid, 'x-kubernetes-pf-prioritylevel-uid': level.uid };
        return [{ name, spec, level, counts, headers }];
      },
    );
    const precedenceOf = ({ spec }: ActiveSchema): number => spec.matchingPrecedence ?? 0;
    this.#schemas = schemas.sort(
      (left, right) => precedenceOf(left) - precedenceOf(right) || (left.name < right.name ? -1 : 1),
    );
    return this.#schemas;
  }
}

/**
 * Defaults apply even if they are not stored, as when a server starts or the leader runs an earlier release. Mandatory
 * objects always have their default spec.
 */
function withDefaults<T extends FlowSchema | PriorityLevelConfiguration>(
  stored: readonly T[],
  defaults: readonly T[],
): readonly T[] {
  const objects = new Map(stored.map((object) => [object.metadata.name, object]));
  for (const wanted of defaults) {
    const { name } = wanted.metadata;
    const found = objects.get(name);
    if (found === undefined) objects.set(name, wanted);
    else if (isMandatoryFlowObject(name) && !hasDefaultSpec(found, wanted))
      objects.set(name, { ...found, spec: wanted.spec });
  }
  return [...objects.values()];
}

function counted(counts: FlowCounts, seat: Disposable | undefined): Disposable {
  counts.dispatched += 1;
  counts.executing += 1;
  return {
    [Symbol.dispose]() {
      counts.executing -= 1;
      seat?.[Symbol.dispose]();
    },
  };
}
