/** Why the proxy has answered or ended a request itself. The manual's table is generated from this one. */
export const requestReasons = {
  'no-replica': 'The service has no ready replica.',
  'hold-timeout': 'The request waited for a replica in vain, or too many requests were waiting.',
  'connection-failed': 'No replica has accepted the connection.',
  'invalid-response': 'The replica closed the connection without a valid response.',
  timeout: 'The replica did not answer in time.',
  'client-closed': 'The client left before the response. The status is 499.',
  'client-timeout': 'The client did not send its request in time.',
  password: 'The password is missing or wrong, or could not be checked.',
  authentication: 'The authentication server has refused the request, or has failed.',
  'source-range': "The client's address is not admitted.",
  'rate-limit': 'The client has exceeded a rate limit.',
  'concurrency-limit': 'The client has too many open requests.',
  'connection-limit': "The namespace uses its whole share of the proxy's connections.",
  'body-size': 'The body exceeds its limit.',
  redirect: 'The route redirects, for example from HTTP to HTTPS.',
  preflight: 'The proxy has answered a CORS preflight request.',
  'fixed-response': 'The route has a fixed response.',
  'acme-challenge': 'A certificate authority has validated the host.',
  'closed-route': 'The route is invalid, or its protection cannot be applied.',
  'refused-destination': 'The external backend cannot be resolved, or is inside the cluster.',
  'no-route': 'The host has no route for this path.',
  'unknown-host': 'No route has this host.',
  misdirected: 'The client has reused a TLS connection of another listener.',
  'invalid-request': 'The request is malformed or ambiguous.',
} as const;

export type RequestReason = keyof typeof requestReasons;

/** One line of the request log. All its texts are printable ASCII without quotation marks and backslashes. */
export interface RequestRecord {
  /** When the request ended, in RFC 3339 with milliseconds. */
  readonly time: string;
  /** Increases with each record of a node. */
  readonly id: number;
  readonly client: string;
  readonly method: string;
  readonly host: string;
  /** As the client sent it, without the query. */
  readonly path: string;
  readonly status: number;
  /** The size of the response, with its headers. */
  readonly bytes: number;
  readonly durationMs: number;
  /** The part of the duration until the headers of the response. */
  readonly latencyMs: number;
  /** `KIND/NAME` of the Ingress or route. */
  readonly route?: string;
  readonly service?: string;
  readonly replica?: string;
  /** The number of a stack's release. */
  readonly release?: number;
  /** A `RequestReason`, or that of a newer agent. Absent if a replica has answered. */
  readonly reason?: string;
}

/** Percent-encodes the bytes that a record cannot hold. A character beyond one byte becomes `%3F`. */
export function recordText(text: string): string {
  return text.replaceAll(/[^!#-[\]-~]/g, percentEncoded);
}

export function percentEncoded(character: string): string {
  const code = character.charCodeAt(0);
  return `%${(code > 255 ? 63 : code).toString(16).toUpperCase().padStart(2, '0')}`;
}

/** Records and counts are deleted after this time. */
export const requestRetentionMs: number = 7 * 86_400_000;
