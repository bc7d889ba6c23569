import {
  hasDynamicAdmission,
  type Kind,
  type MutatingAdmissionPolicy,
  resources,
  type ValidatingAdmissionPolicy,
} from '@berth/api';
import type { AdmissionSession, AdmissionSubject, DynamicAdmission } from '@berth/registry';
import { AdmissionContext, type AdmissionContextDependencies, resourceOf, versionsOf } from './admission-context.ts';
import { mutateWithPolicy, policiesFor, validateWithPolicies } from './admission-policies.ts';
import {
  mutatingWebhooks,
  type NamedWebhook,
  validatingWebhooks,
  WebhookDispatcher,
  type WebhookDispatcherDependencies,
} from './webhook-dispatcher.ts';

export interface DynamicAdmissionDependencies
  extends Omit<AdmissionContextDependencies, 'kinds'>,
    WebhookDispatcherDependencies {
  /** Returns the served kinds. Not called before the first request. */
  kinds(): AdmissionContextDependencies['kinds'];
}

const configurationKinds = [
  resources.mutatingAdmissionPolicies,
  resources.mutatingWebhookConfigurations,
  resources.validatingAdmissionPolicies,
  resources.validatingWebhookConfigurations,
] as const;

/** Runs the admission webhooks and policies that are configured in this server's cache. */
export function dynamicAdmission(parts: DynamicAdmissionDependencies): DynamicAdmission {
  const { cache } = parts;
  const indexes = configurationKinds.map((kind) => cache.of(kind.resource));
  return {
    admissionSession(kind, operation, subresource) {
      if (indexes.every((index) => index.list().length === 0) || !hasDynamicAdmission(kind)) return undefined;
      const admission = { ...parts, kinds: parts.kinds() };
      const request = { operation, subresource };
      const versions = versionsOf(admission.kinds, kind as Kind).map(resourceOf);
      const mutators = [
        ...policiesFor(cache.of(resources.mutatingAdmissionPolicies).list(), request, versions).map(policyMutator),
        ...mutatingWebhooks(cache, request, versions).map(webhookMutator),
      ];
      const policies = policiesFor(cache.of(resources.validatingAdmissionPolicies).list(), request, versions);
      const webhooks = validatingWebhooks(cache, request, versions);
      if (mutators.length + policies.length + webhooks.length === 0) return undefined;
      return new WriteAdmission(admission, mutators, policies, webhooks);
    },
  };
}

interface MutatorDependencies {
  readonly parts: AdmissionContextDependencies;
  readonly dispatcher: WebhookDispatcher;
}

/** A mutating webhook or policy. */
interface Mutator {
  /** Whether it is reinvoked when a later mutator changes the object. */
  readonly reinvoke: boolean;
  /** Resolves to true if it changed the object. */
  change(dependencies: MutatorDependencies, admission: AdmissionContext): Promise<boolean>;
}

function policyMutator(policy: MutatingAdmissionPolicy): Mutator {
  return {
    reinvoke: policy.spec?.reinvocationPolicy === 'IfNeeded',
    change: ({ parts }, admission) => mutateWithPolicy(parts, policy, admission),
  };
}

function webhookMutator(known: ReturnType<typeof mutatingWebhooks>[number]): Mutator {
  return {
    reinvoke: known.webhook.reinvocationPolicy === 'IfNeeded',
    change: ({ dispatcher }, admission) => dispatcher.ask(known, admission, 'admit'),
  };
}

class WriteAdmission implements AdmissionSession {
  readonly #dependencies: MutatorDependencies;
  readonly #mutators: readonly Mutator[];
  readonly #policies: readonly ValidatingAdmissionPolicy[];
  readonly #webhooks: readonly NamedWebhook[];

  constructor(
    parts: AdmissionContextDependencies & WebhookDispatcherDependencies,
    mutators: readonly Mutator[],
    policies: readonly ValidatingAdmissionPolicy[],
    webhooks: readonly NamedWebhook[],
  ) {
    this.#dependencies = { parts, dispatcher: new WebhookDispatcher(parts) };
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
    let admission: AdmissionContext | undefined;
    for (const mutator of this.#mutators) {
      admission ??= await AdmissionContext.of(this.#dependencies.parts, subject);
      if (await mutator.change(this.#dependencies, admission)) {
        changed = true;
        admission = undefined;
      }
      if (mutator.reinvoke) left.set(mutator, await objectText(subject));
    }
    if (!changed) return undefined;
    return async () => {
      for (const [mutator, text] of left)
        if ((await objectText(subject)) !== text)
          await mutator.change(this.#dependencies, await AdmissionContext.of(this.#dependencies.parts, subject));
    };
  }

  async validate(subject: AdmissionSubject): Promise<void> {
    if (this.#policies.length + this.#webhooks.length === 0) return;
    const { dispatcher, parts } = this.#dependencies;
    const admission = await AdmissionContext.of(parts, subject);
    await validateWithPolicies(parts.cache, this.#policies, admission);
    const responses = await Promise.allSettled(
      this.#webhooks.map((known) => dispatcher.ask(known, admission, 'validating')),
    );
    for (const response of responses) if (response.status === 'rejected') throw response.reason;
  }
}

async function objectText(subject: AdmissionSubject): Promise<string> {
  return JSON.stringify((await subject.attributes(subject.kind)).object);
}
