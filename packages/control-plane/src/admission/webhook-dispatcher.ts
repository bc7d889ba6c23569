import {
  type AdmissionOperation,
  ApiError,
  applyJsonPatch,
  conditionsHold,
  conditionsProgram,
  Failure,
  forbidden,
  type GroupVersionResource,
  internalError,
  type MutatingWebhook,
  matchedVersion,
  mayMatch,
  PatchError,
  resources,
  type ValidatingWebhook,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { World } from '@berth/world';
import { callWebhook, type WebhookDependencies } from '../webhooks/webhook-client.ts';
import type { AdmissionContext } from './admission-context.ts';
import type { AdmissionMetrics } from './admission-metrics.ts';
import {
  denial,
  parseWebhookResponse,
  reviewRequestOf,
  reviewVersionFor,
  type WebhookResponse,
} from './webhook-review.ts';

/** A webhook with the name of its configuration. */
export interface NamedWebhook<Webhook extends ValidatingWebhook = ValidatingWebhook> {
  readonly configuration: string;
  readonly webhook: Webhook;
}

export interface WebhookDispatcherDependencies {
  readonly world: World;
  readonly webhooks: WebhookDependencies;
  readonly metrics: AdmissionMetrics;
  /** If present, a matching webhook is reported here instead of being called, and the request is allowed. */
  readonly skipWebhook?: ((skipped: SkippedWebhook) => void) | undefined;
}

/** A webhook call that a fork did not make. */
export interface SkippedWebhook {
  readonly webhook: string;
  /** The plural name, such as `pods`. */
  readonly resource: string;
}

type RequestOperation = Pick<AdmissionContext['attributes'], 'operation' | 'subresource'>;

/** Returns the webhooks in call order, which is by configuration name. */
export function mutatingWebhooks(
  cache: ObjectCache,
  request: RequestOperation,
  versions: readonly GroupVersionResource[],
): readonly NamedWebhook<MutatingWebhook>[] {
  return webhooksFor(cache.of(resources.mutatingWebhookConfigurations).list(), request, versions);
}

export function validatingWebhooks(
  cache: ObjectCache,
  request: RequestOperation,
  versions: readonly GroupVersionResource[],
): readonly NamedWebhook[] {
  return webhooksFor(cache.of(resources.validatingWebhookConfigurations).list(), request, versions);
}

function webhooksFor<Webhook extends ValidatingWebhook>(
  configurations: readonly { readonly metadata: { readonly name?: string }; readonly webhooks?: readonly Webhook[] }[],
  request: RequestOperation,
  versions: readonly GroupVersionResource[],
): readonly NamedWebhook<Webhook>[] {
  return configurations.flatMap(({ metadata: { name = '' }, webhooks = [] }) =>
    webhooks
      .filter(({ matchPolicy, rules = [] }) =>
        mayMatch(rules, request, matchPolicy === 'Exact' ? versions.slice(0, 1) : versions),
      )
      .map((webhook) => ({ configuration: name, webhook })),
  );
}

type Role = 'admit' | 'validating';

/** Calls the webhooks for one write. An identical review is sent only once, even if the write is retried. */
export class WebhookDispatcher {
  readonly #parts: WebhookDispatcherDependencies;
  readonly #responses = new Map<string, Promise<WebhookResponse>>();

  constructor(parts: WebhookDispatcherDependencies) {
    this.#parts = parts;
  }

  /** Throws if the webhook denies the request. Resolves to true if it changed the object. */
  async ask(known: NamedWebhook, admission: AdmissionContext, role: Role): Promise<boolean> {
    const { webhook } = known;
    const version = matchedVersion(
      { ...webhook, rules: webhook.rules ?? [] },
      admission.attributes,
      admission.versions,
      admission.namespaceLabels,
    );
    if (version === undefined || !(await matchesConditions(webhook, admission, version))) return false;
    const { skipWebhook } = this.#parts;
    if (skipWebhook !== undefined) {
      skipWebhook({ webhook: webhook.name, resource: version.resource });
      return false;
    }
    const response = await this.#response(known, admission, version, role);
    if (response === undefined) return false;
    const { context } = admission.subject;
    for (const warning of response.warnings) context.warn?.(warning);
    for (const [key, value] of response.annotations) context.annotate?.(`${webhook.name}/${key}`, value);
    if (!response.allowed) throw denial(webhook.name, response);
    return (
      role === 'admit' &&
      response.patch !== undefined &&
      (await this.#change(webhook, response.patch, admission, version))
    );
  }

  /** Resolves to undefined if the call fails and the failure policy is `Ignore`. */
  async #response(
    { configuration, webhook }: NamedWebhook,
    admission: AdmissionContext,
    version: GroupVersionResource,
    role: Role,
  ): Promise<WebhookResponse | undefined> {
    const request = reviewRequestOf(await admission.shown(version), admission.attributes);
    const key = `${role}/${configuration}/${webhook.name}/${JSON.stringify(request, omitFieldTimes)}`;
    const known = this.#responses.get(key) ?? this.#call(webhook, request, admission.attributes.operation, role);
    this.#responses.set(key, known);
    const { clock } = this.#parts.world;
    const fromMs = clock.monotonicMs();
    try {
      return await known;
    } catch (error) {
      const why = `failed calling webhook ${JSON.stringify(webhook.name)}: ${(error as Error).message}`;
      if (webhook.failurePolicy !== 'Ignore') throw internalError(why, error);
      return undefined;
    } finally {
      admission.subject.context.onWebhookWait?.(fromMs, clock.monotonicMs());
    }
  }

  async #call(
    webhook: ValidatingWebhook,
    request: object,
    operation: AdmissionOperation,
    role: Role,
  ): Promise<WebhookResponse> {
    const { metrics, webhooks, world } = this.#parts;
    const uid = world.random.uuid();
    const apiVersion = reviewVersionFor(webhook);
    const startedMs = world.clock.monotonicMs();
    let response: WebhookResponse | undefined;
    try {
      const seconds = webhook.timeoutSeconds ?? 10;
      const call = { timeoutMs: seconds * 1000, query: `timeout=${seconds}s` };
      const review = { kind: 'AdmissionReview', apiVersion, request: { uid, ...request } };
      const body = await callWebhook(webhooks, webhook.clientConfig, review, call).catch((error: Error) => {
        throw new Error(`failed to call webhook: ${error.message}`, { cause: error });
      });
      response = parseWebhookResponse(body, apiVersion, uid);
      return response;
    } finally {
      const rejected = String(response === undefined ? webhook.failurePolicy !== 'Ignore' : !response.allowed);
      const seconds = (world.clock.monotonicMs() - startedMs) / 1000;
      metrics.webhookSeconds.observe({ name: webhook.name, type: role, operation, rejected }, seconds);
      if (response === undefined) metrics.webhookFailures.inc({ name: webhook.name, type: role });
    }
  }

  async #change(
    { failurePolicy, name }: ValidatingWebhook,
    patch: unknown,
    admission: AdmissionContext,
    version: GroupVersionResource,
  ): Promise<boolean> {
    const { subject } = admission;
    // Go encodes a nil slice as `null`.
    if (patch === null || (Array.isArray(patch) && patch.length === 0)) return false;
    const { object } = await admission.shown(version);
    try {
      if (subject.replace === undefined || object === null)
        throw new PatchError(
          'malformed',
          'it attempted to modify the object, which is not supported for this operation',
        );
      await subject.replace(admission.kindOf(version), applyJsonPatch(object, patch) as object);
      return true;
    } catch (error) {
      if (!(error instanceof PatchError || error instanceof ApiError)) throw error;
      if (failurePolicy === 'Ignore' && error instanceof PatchError) return false;
      throw internalError(`admission webhook ${JSON.stringify(name)}: ${error.message}`, error);
    }
  }
}

/** Omits managedFields timestamps: they change on every retry of a write and must not cause another call. */
function omitFieldTimes(this: object, key: string, value: unknown): unknown {
  return key === 'time' && 'fieldsType' in this ? undefined : value;
}

async function matchesConditions(
  { failurePolicy, matchConditions = [] }: ValidatingWebhook,
  admission: AdmissionContext,
  version: GroupVersionResource,
): Promise<boolean> {
  if (matchConditions.length === 0) return true;
  const holds = conditionsHold(conditionsProgram(matchConditions), await admission.values(version));
  if (!(holds instanceof Failure)) return holds;
  if (failurePolicy === 'Ignore') return false;
  const { name, resource } = admission.attributes;
  throw forbidden(resource, name, holds.message);
}
