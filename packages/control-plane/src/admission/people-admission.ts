import {
  isGated,
  type Kind,
  type MutatingAdmissionPolicy,
  resources,
  type ValidatingAdmissionPolicy,
} from '@berth/api';
import type { AdmissionSubject, DynamicAdmission, Inquiry } from '@berth/registry';
import { changeByPolicy, confirmByPolicies, policiesFor } from './policy-gate.ts';
import { RequestScene, resourceOf, type SceneParts, versionsOf } from './request-scene.ts';
import {
  type KnownWebhook,
  mutatingWebhooks,
  validatingWebhooks,
  WebhookGate,
  type WebhookGateParts,
} from './webhook-gate.ts';

export interface PeopleAdmissionParts extends Omit<SceneParts, 'kinds'>, WebhookGateParts {
  /** Returns the served kinds. Not called before the first request. */
  kinds(): SceneParts['kinds'];
}

const gateKinds = [
  resources.mutatingAdmissionPolicies,
  resources.mutatingWebhookConfigurations,
  resources.validatingAdmissionPolicies,
  resources.validatingWebhookConfigurations,
] as const;

/** Runs the admission webhooks and policies that are configured in this server's cache. */
export function peopleAdmission(parts: PeopleAdmissionParts): DynamicAdmission {
  const { cache } = parts;
  const indexes = gateKinds.map((kind) => cache.of(kind.resource));
  return {
    inquiry(kind, operation, subresource) {
      if (indexes.every((index) => index.list().length === 0) || !isGated(kind)) return undefined;
      const scene = { ...parts, kinds: parts.kinds() };
      const question = { operation, subresource };
      const versions = versionsOf(scene.kinds, kind as Kind).map(resourceOf);
      const mutators = [
        ...policiesFor(cache.of(resources.mutatingAdmissionPolicies).list(), question, versions).map(policyMutator),
        ...mutatingWebhooks(cache, question, versions).map(webhookMutator),
      ];
      const policies = policiesFor(cache.of(resources.validatingAdmissionPolicies).list(), question, versions);
      const webhooks = validatingWebhooks(cache, question, versions);
      if (mutators.length + policies.length + webhooks.length === 0) return undefined;
      return new WriteInquiry(scene, mutators, policies, webhooks);
    },
  };
}

interface Asking {
  readonly parts: SceneParts;
  readonly gate: WebhookGate;
}

/** A mutating webhook or policy. */
interface Mutator {
  /** Whether it is reinvoked when a later mutator changes the object. */
  readonly looksAgain: boolean;
  /** Resolves to true if it changed the object. */
  change(asking: Asking, scene: RequestScene): Promise<boolean>;
}

function policyMutator(policy: MutatingAdmissionPolicy): Mutator {
  return {
    looksAgain: policy.spec?.reinvocationPolicy === 'IfNeeded',
    change: ({ parts }, scene) => changeByPolicy(parts, policy, scene),
  };
}

function webhookMutator(known: ReturnType<typeof mutatingWebhooks>[number]): Mutator {
  return {
    looksAgain: known.webhook.reinvocationPolicy === 'IfNeeded',
    change: ({ gate }, scene) => gate.ask(known, scene, 'admit'),
  };
}

class WriteInquiry implements Inquiry {
  readonly #asking: Asking;
  readonly #mutators: readonly Mutator[];
  readonly #policies: readonly ValidatingAdmissionPolicy[];
  readonly #webhooks: readonly KnownWebhook[];

  constructor(
    parts: SceneParts & WebhookGateParts,
    mutators: readonly Mutator[],
    policies: readonly ValidatingAdmissionPolicy[],
    webhooks: readonly KnownWebhook[],
  ) {
    this.#asking = { parts, gate: new WebhookGate(parts) };
    this.#mutators = mutators;
    this.#policies = policies;
    this.#webhooks = webhooks;
  }

  get mutates(): boolean {
    return this.#mutators.length > 0;
  }

  async mutate(subject: AdmissionSubject): Promise<(() => Promise<void>) | undefined> {
    /** The object as each reinvocable mutator left it. */
    const left = new Map<Mutator, string>();
    let changed = false;
    let scene: RequestScene | undefined;
    for (const mutator of this.#mutators) {
      scene ??= await RequestScene.of(this.#asking.parts, subject);
      if (await mutator.change(this.#asking, scene)) {
        changed = true;
        scene = undefined;
      }
      if (mutator.looksAgain) left.set(mutator, await objectText(subject));
    }
    if (!changed) return undefined;
    return async () => {
      for (const [mutator, text] of left)
        if ((await objectText(subject)) !== text)
          await mutator.change(this.#asking, await RequestScene.of(this.#asking.parts, subject));
    };
  }

  async validate(subject: AdmissionSubject): Promise<void> {
    if (this.#policies.length + this.#webhooks.length === 0) return;
    const { gate, parts } = this.#asking;
    const scene = await RequestScene.of(parts, subject);
    await confirmByPolicies(parts.cache, this.#policies, scene);
    const answers = await Promise.allSettled(this.#webhooks.map((known) => gate.ask(known, scene, 'validating')));
    for (const answer of answers) if (answer.status === 'rejected') throw answer.reason;
  }
}

async function objectText(subject: AdmissionSubject): Promise<string> {
  return JSON.stringify((await subject.attributes(subject.kind)).object);
}
