export interface LoadPlan {
  readonly endpoint: string;
  readonly kind: 'write' | 'read' | 'stale-read' | 'batch' | 'fill';
  /** The number of concurrent requests. */
  readonly clients: number;
  readonly warmUpMs: number;
  readonly runMs: number;
  /**
   * Requests started per second (open loop). If undefined, each client waits for its previous response (closed loop).
   */
  readonly ratePerSecond: number | undefined;
  readonly valueBytes: number;
  /** Stops the run after this many responses. */
  readonly requestsMax?: number;
}

export interface LoadOutcome {
  /** Within the run, without the warm-up. */
  readonly requestsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Includes the warm-up. */
  readonly requests: number;
  readonly failures: number;
}

export const batchOperations = 32;
export const fillKeys = 100_000;

export function keyNumber(number: number): string {
  return `/bench/${String(number).padStart(8, '0')}`;
}
