/** One check of `/livez`, `/readyz` and `/healthz`. */
export interface HealthCheck {
  /** In kebab-case, e.g. `store-has-leader`. */
  readonly name: string;
  readonly ok: boolean;
  /** Why the check failed. Clients see the reason only if `disclosed` is set. */
  readonly reason?: string;
  readonly disclosed?: true;
}

/** Evaluated for every probe, so the methods must be cheap and non-blocking. */
export interface Readiness {
  /** Fails when only a restart helps. */
  live(): readonly HealthCheck[];
  /** Fails while requests should go to another server. */
  ready(): readonly HealthCheck[];
}
