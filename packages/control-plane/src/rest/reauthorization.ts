import { resources } from '@berth/api';
import type { ObjectCache, ObjectChange, Requester } from '@berth/registry';
import type { World } from '@berth/world';

/** An authorized long-running request. */
export interface LongRunningRequest {
  /** The authenticated user. */
  readonly sender: Requester;
  /** Rejects if the user no longer has access. */
  readonly admit: () => Promise<unknown>;
  readonly end: () => void;
}

export interface ReauthorizerOptions {
  readonly cache: Pick<ObjectCache, 'onChange'>;
  readonly issuers?: { onChange(listener: () => void): Disposable };
  readonly world: Pick<World, 'timers'>;
  /** Whether an error is a definite denial and not a temporary failure. */
  isDenial(error: unknown): boolean;
}

const { clusterRoleBindings, clusterRoles, pods, roleBindings, roles, secrets, serviceAccounts } = resources;
const rolesAndBindings = new Set(
  [clusterRoleBindings, clusterRoles, roleBindings, roles].map(({ resource }) => resource),
);
const podNameKey = 'authentication.kubernetes.io/pod-name';
const tokenSecret = 'kubernetes.io/service-account-token';

/** A replaced binding is briefly absent, so changes are batched for this long. */
const recheckDelayMs = 250;

/**
 * Closes watches, logs and streams whose user has lost access. All are reauthorized when roles or issuers change, and
 * those of a service account when an object that its token may be bound to is deleted.
 */
export class Reauthorizer implements Disposable {
  readonly #options: ReauthorizerOptions;
  readonly #requests = new Set<LongRunningRequest>();
  /** Deleted objects that tokens may be bound to. */
  readonly #gone = new Set<string>();
  readonly #following: Disposable;
  readonly #followingIssuers: Disposable | undefined;
  #recheckEveryRequest = false;
  #recheckTimer: Disposable | undefined;

  constructor(options: ReauthorizerOptions) {
    this.#options = options;
    this.#following = options.cache.onChange((change) => this.#take(change), {
      resources: [...rolesAndBindings, pods.resource, serviceAccounts.resource, secrets.resource],
    });
    this.#followingIssuers = options.issuers?.onChange(() => this.#scheduleFullRecheck());
  }

  /** Dispose of the result when the request ends normally. */
  add(request: LongRunningRequest): Disposable {
    this.#requests.add(request);
    return { [Symbol.dispose]: () => this.#requests.delete(request) };
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
    this.#followingIssuers?.[Symbol.dispose]();
    this.#recheckTimer?.[Symbol.dispose]();
    this.#requests.clear();
  }

  #take({ after, before, key, resource }: ObjectChange): void {
    if (this.#requests.size === 0) return;
    if (rolesAndBindings.has(resource)) this.#recheckEveryRequest = true;
    else if (after !== undefined) return;
    else if (resource === pods.resource || resource === serviceAccounts.resource) this.#gone.add(`${resource}/${key}`);
    else if (resource === secrets.resource && before?.['type'] === tokenSecret)
      this.#gone.add(`${resource}/${key.split('/', 1)[0]}`);
    else return;
    this.#recheckTimer ??= this.#options.world.timers.after(recheckDelayMs, () => void this.#recheckAll());
  }

  async #recheckAll(): Promise<void> {
    const [isAll, gone] = [this.#recheckEveryRequest, new Set(this.#gone)];
    this.#recheckTimer = undefined;
    this.#recheckEveryRequest = false;
    this.#gone.clear();
    const affected = [...this.#requests].filter(
      ({ sender }) => isAll || boundObjectsOf(sender).some((key) => gone.has(key)),
    );
    await Promise.all(affected.map((request) => this.#admitAgain(request)));
  }

  async #admitAgain(request: LongRunningRequest): Promise<void> {
    try {
      await request.admit();
    } catch (error) {
      if (!this.#requests.has(request)) return;
      if (this.#options.isDenial(error)) request.end();
      // Without a quorum there is no decision, so retry until there is one.
      else this.#scheduleFullRecheck();
    }
  }

  #scheduleFullRecheck(): void {
    this.#recheckEveryRequest = true;
    this.#recheckTimer ??= this.#options.world.timers.after(recheckDelayMs, () => void this.#recheckAll());
  }
}

/** The objects that a service account token may be bound to: the account, a pod, or a Secret in its namespace. */
function boundObjectsOf({ extra = {}, user }: Requester): readonly string[] {
  const [, namespace, name] = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(user) ?? [];
  if (namespace === undefined) return [];
  const ofPods = (extra[podNameKey] ?? []).map((pod) => `${pods.resource}/${namespace}/${pod}`);
  return [`${serviceAccounts.resource}/${namespace}/${name}`, `${secrets.resource}/${namespace}`, ...ofPods];
}
