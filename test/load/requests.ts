/** Milliseconds since the start of the load. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

export interface RequestRecord extends Period {
  readonly kind: 'read' | 'order';
  /** The data center whose address the user got from DNS; undefined if DNS gave no address. */
  readonly site: string | undefined;
  /** The HTTP status, or 0 without a response. Each attempt is a record of its own. */
  readonly status: number;
  /** Why there was no response. */
  readonly error?: string;
  /** For a response with an error: the pod that sent it, and the start of its body. */
  readonly detail?: string;
}

/** The period is that of the request. */
export interface Acknowledgement extends Period {
  readonly key: string;
  readonly id: number;
}

export function hasFailed({ status }: RequestRecord): boolean {
  return status < 200 || status >= 300;
}

export function overlaps(request: Period, { startMs, endMs }: Period): boolean {
  return request.endMs >= startMs && request.startMs <= endMs;
}
