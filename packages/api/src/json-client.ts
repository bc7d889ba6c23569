/** One validation error of a rejected object. */
export interface FailureCause {
  /** The field path, such as `spec.containers[0].image`. */
  readonly field?: string;
  readonly message?: string;
}

/**
 * After this many conflicts in a row, a client that reads and then writes an object reports the conflict. During a rollout,
 * about every second attempt conflicts with a controller's write of the status.
 */
export const conflictAttemptsMax = 32;

/** A non-2xx response, built from the server's Status or else from the response body. */
export class ApiFailure extends Error {
  readonly code: number;
  readonly reason: string;
  readonly causes: readonly FailureCause[];
  /** The resource that the failure is about, such as `nodes`. An unknown path has none. */
  readonly resource: string | undefined;

  constructor(code: number, reason: string, message: string, causes: readonly FailureCause[] = [], resource?: string) {
    super(message);
    this.name = 'ApiFailure';
    this.code = code;
    this.reason = reason;
    this.causes = causes;
    this.resource = resource;
  }

  /** The error as kubectl prints it. */
  get line(): string {
    return `Error from server (${this.reason}): ${this.message}`;
  }
}

export interface JsonRequest {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string | number | boolean | undefined>>;
  readonly accept?: string;
  readonly contentType?: string;
  readonly body?: unknown;
  readonly ignoresWarnings?: true;
}

/** A connection to the API, as the `berth` command and the dashboard provide it. */
export interface JsonClient {
  /** The parsed JSON response; throws `ApiFailure` for a non-2xx status. */
  json<T>(request: JsonRequest): Promise<T>;
}

/** Handles the failure of a list that the user need not be allowed to read. Rethrows any other failure. */
export function noneIfForbidden(error: unknown): readonly never[] {
  if (error instanceof ApiFailure && error.code === 403) return [];
  throw error;
}
