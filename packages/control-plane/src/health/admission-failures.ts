import { ApiError, formatTime, resources } from '@berth/api';
import { type HealthProblem, healthProblem } from '@berth/api/health';
import type { AdmissionSubject, DynamicAdmission, ObjectCache } from '@berth/registry';
import type { Clock } from '@berth/world';

interface Failure {
  readonly message: string;
  readonly since: string;
  readonly lastMs: number;
  readonly configurations: string;
}

/** A failure that no later request has confirmed is forgotten after this time. */
const forgetAfterMs = 600_000;
/** The oldest failure is dropped beyond this number. */
const failuresMax = 100;

const configurationKinds = [
  resources.mutatingAdmissionPolicies,
  resources.mutatingAdmissionPolicyBindings,
  resources.mutatingWebhookConfigurations,
  resources.validatingAdmissionPolicies,
  resources.validatingAdmissionPolicyBindings,
  resources.validatingWebhookConfigurations,
].map(({ resource }) => resource);

/**
 * Remembers the writes that this server could not admit because a webhook was unreachable, and the status updates of pods and nodes that
 * a webhook or policy rejected. Stored objects cannot show either: they simply stop changing.
 */
export class AdmissionFailures {
  readonly #cache: Pick<ObjectCache, 'of'>;
  readonly #clock: Clock;
  /** By operation, resource and namespace. */
  readonly #failures = new Map<string, Failure>();

  constructor(cache: Pick<ObjectCache, 'of'>, clock: Clock) {
    this.#cache = cache;
    this.#clock = clock;
  }

  /** Wraps dynamic admission to record its outcomes. */
  observe(admission: DynamicAdmission): DynamicAdmission {
    return {
      admissionSession: (kind, operation, subresource) => {
        const admissionSession = admission.admissionSession(kind, operation, subresource);
        if (admissionSession === undefined) return undefined;
        return {
          mutates: admissionSession.mutates,
          mutate: (subject) => admissionSession.mutate(subject).catch((error: unknown) => this.#record(subject, error)),
          validate: (subject) =>
            admissionSession.validate(subject).then(
              () => void this.#failures.delete(requestOf(subject)),
              (error: unknown) => this.#record(subject, error),
            ),
        };
      },
    };
  }

  problems(): readonly HealthProblem[] {
    const configurations = this.#configurations();
    for (const [request, failure] of this.#failures)
      if (failure.configurations !== configurations || this.#clock.monotonicMs() - failure.lastMs > forgetAfterMs)
        this.#failures.delete(request);
    const byCause = Map.groupBy(this.#failures, ([, { message }]) => message);
    return [...byCause].map(([cause, [first, ...others]]) => {
      const requests = `${first?.[0]}${others.length === 0 ? '' : ` and ${others.length} other kinds of request`}`;
      const subject = { kind: 'Cluster', name: 'cluster' };
      return healthProblem('AdmissionBlocked', subject, `admission rejects ${requests}: ${cause}`, first?.[1].since);
    });
  }

  #record(subject: AdmissionSubject, error: unknown): never {
    if (error instanceof ApiError && (error.reason === 'InternalError' || isOwnStatusUpdate(subject))) {
      const request = requestOf(subject);
      const since = this.#failures.get(request)?.since ?? formatTime(this.#clock.wallMs());
      const lastMs = this.#clock.monotonicMs();
      this.#failures.set(request, { message: error.message, since, lastMs, configurations: this.#configurations() });
      const [oldest = ''] = this.#failures.keys();
      if (this.#failures.size > failuresMax) this.#failures.delete(oldest);
    }
    throw error;
  }

  /** Changes whenever a webhook or policy does, which may have repaired the failure. */
  #configurations(): string {
    return configurationKinds
      .flatMap((resource) => this.#cache.of(resource).list())
      .map(({ metadata }) => metadata.resourceVersion)
      .join();
  }
}

function requestOf({ kind, name, operation, subresource }: AdmissionSubject): string {
  const place = name.namespace === undefined ? '' : ` in namespace ${name.namespace}`;
  return `${operation} of ${kind.resource}${subresource === '' ? '' : `/${subresource}`}${place}`;
}

function isOwnStatusUpdate({ context, subresource }: AdmissionSubject): boolean {
  const isOwn = context.requester.groups.some((group) => group === 'system:servers' || group === 'system:nodes');
  return isOwn && subresource === 'status';
}
