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
import { callWebhook, type WebhookReach } from '../webhooks/webhook-client.ts';
import type { AdmissionMetrics } from './admission-metrics.ts';
import type { RequestScene } from './request-scene.ts';
import { denial, questionOf, readAnswer, reviewVersionFor, type WebhookAnswer } from './webhook-review.ts';

/** A webhook with the name of its configuration. */
export interface KnownWebhook<Webhook extends ValidatingWebhook = ValidatingWebhook> {
  readonly configuration: string;
  readonly webhook: Webhook;
}

export interface WebhookGateParts {
  readonly world: World;
  readonly reach: WebhookReach;
  readonly metrics: AdmissionMetrics;
}

type Question = Pick<RequestScene['attributes'], 'operation' | 'subresource'>;

/** Returns the webhooks in call order, which is by configuration name. */
export function mutatingWebhooks(
  cache: ObjectCache,
  question: Question,
  versions: readonly GroupVersionResource[],
): readonly KnownWebhook<MutatingWebhook>[] {
  return webhooksFor(cache.of(resources.mutatingWebhookConfigurations).list(), question, versions);
}

export function validatingWebhooks(
  cache: ObjectCache,
  question: Question,
  versions: readonly GroupVersionResource[],
): readonly KnownWebhook[] {
  return webhooksFor(cache.of(resources.validatingWebhookConfigurations).list(), question, versions);
}

function webhooksFor<Webhook extends ValidatingWebhook>(
  configurations: readonly { readonly metadata: { readonly name?: string }; readonly webhooks?: readonly Webhook[] }[],
  question: Question,
  versions: readonly GroupVersionResource[],
): readonly KnownWebhook<Webhook>[] {
  return configurations.flatMap(({ metadata: { name = '' }, webhooks = [] }) =>
    webhooks
      .filter(({ matchPolicy, rules = [] }) =>
        mayMatch(rules, question, matchPolicy === 'Exact' ? versions.slice(0, 1) : versions),
      )
      .map((webhook) => ({ configuration: name, webhook })),
  );
}

type Role = 'admit' | 'validating';

/** Calls the webhooks for one write. An identical review is sent only once, even if the write is retried. */
export class WebhookGate {
  readonly #parts: WebhookGateParts;
  readonly #answers = new Map<string, Promise<WebhookAnswer>>();

  constructor(parts: WebhookGateParts) {
    this.#parts = parts;
  }

  /** Throws if the webhook denies the request. Resolves to true if it changed the object. */
  async ask(known: KnownWebhook, scene: RequestScene, role: Role): Promise<boolean> {
    const { webhook } = known;
    const version = matchedVersion(
      { ...webhook, rules: webhook.rules ?? [] },
      scene.attributes,
      scene.versions,
      scene.namespaceLabels,
    );
    if (version === undefined || !(await isMeant(webhook, scene, version))) return false;
    const answer = await this.#answer(known, scene, version, role);
    if (answer === undefined) return false;
    const { context } = scene.subject;
    for (const warning of answer.warnings) context.warn?.(warning);
    for (const [key, value] of answer.annotations) context.annotate?.(`${webhook.name}/${key}`, value);
    if (!answer.allowed) throw denial(webhook.name, answer);
    return (
      role === 'admit' && answer.patch !== undefined && (await this.#change(webhook, answer.patch, scene, version))
    );
  }

  /** Resolves to undefined if the call fails and the failure policy is `Ignore`. */
  async #answer(
    { configuration, webhook }: KnownWebhook,
    scene: RequestScene,
    version: GroupVersionResource,
    role: Role,
  ): Promise<WebhookAnswer | undefined> {
    const question = questionOf(await scene.shown(version), scene.attributes);
    const key = `${role}/${configuration}/${webhook.name}/${JSON.stringify(question, timeless)}`;
    const known = this.#answers.get(key) ?? this.#call(webhook, question, scene.attributes.operation, role);
    this.#answers.set(key, known);
    const { clock } = this.#parts.world;
    const fromMs = clock.monotonicMs();
    try {
      return await known;
    } catch (error) {
      const why = `failed calling webhook ${JSON.stringify(webhook.name)}: ${(error as Error).message}`;
      if (webhook.failurePolicy !== 'Ignore') throw internalError(why, error);
      return undefined;
    } finally {
      scene.subject.context.onWebhookWait?.(fromMs, clock.monotonicMs());
    }
  }

  async #call(
    webhook: ValidatingWebhook,
    question: object,
    operation: AdmissionOperation,
    role: Role,
  ): Promise<WebhookAnswer> {
    const { metrics, reach, world } = this.#parts;
    const uid = world.random.uuid();
    const apiVersion = reviewVersionFor(webhook);
    const startedMs = world.clock.monotonicMs();
    let answer: WebhookAnswer | undefined;
    try {
      const seconds = webhook.timeoutSeconds ?? 10;
      const call = { timeoutMs: seconds * 1000, query: `timeout=${seconds}s` };
      const review = { kind: 'AdmissionReview', apiVersion, request: { uid, ...question } };
      const said = await callWebhook(reach, webhook.clientConfig, review, call).catch((error: Error) => {
        throw new Error(`failed to call webhook: ${error.message}`, { cause: error });
      });
      answer = readAnswer(said, apiVersion, uid);
      return answer;
    } finally {
      const rejected = String(answer === undefined ? webhook.failurePolicy !== 'Ignore' : !answer.allowed);
      const seconds = (world.clock.monotonicMs() - startedMs) / 1000;
      metrics.webhookSeconds.observe({ name: webhook.name, type: role, operation, rejected }, seconds);
      if (answer === undefined) metrics.webhookFailures.inc({ name: webhook.name, type: role });
    }
  }

  async #change(
    { failurePolicy, name }: ValidatingWebhook,
    patch: unknown,
    scene: RequestScene,
    version: GroupVersionResource,
  ): Promise<boolean> {
    const { subject } = scene;
    // Go encodes a nil slice as `null`.
    if (patch === null || (Array.isArray(patch) && patch.length === 0)) return false;
    const { object } = await scene.shown(version);
    try {
      if (subject.replace === undefined || object === null)
        throw new PatchError(
          'malformed',
          'it attempted to modify the object, which is not supported for this operation',
        );
      await subject.replace(scene.kindOf(version), applyJsonPatch(object, patch) as object);
      return true;
    } catch (error) {
      if (!(error instanceof PatchError || error instanceof ApiError)) throw error;
      if (failurePolicy === 'Ignore' && error instanceof PatchError) return false;
      throw internalError(`admission webhook ${JSON.stringify(name)}: ${error.message}`, error);
    }
  }
}

/** Omits managedFields timestamps: they change on every retry of a write and must not cause another call. */
function timeless(this: object, key: string, value: unknown): unknown {
  return key === 'time' && 'fieldsType' in this ? undefined : value;
}

async function isMeant(
  { failurePolicy, matchConditions = [] }: ValidatingWebhook,
  scene: RequestScene,
  version: GroupVersionResource,
): Promise<boolean> {
  if (matchConditions.length === 0) return true;
  const holds = conditionsHold(conditionsProgram(matchConditions), await scene.values(version));
  if (!(holds instanceof Failure)) return holds;
  if (failurePolicy === 'Ignore') return false;
  const { name, resource } = scene.attributes;
  throw forbidden(resource, name, holds.message);
}
