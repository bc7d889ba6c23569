import type { UserShares } from '../fairness/user-shares.ts';
import type { OpenStreams } from '../http/open-streams.ts';
import type { RequestMetrics } from '../http/request-metrics.ts';
import type { LargeBodies } from './bodies/large-bodies.ts';
import type { ApiServerOptions, ServerLimits } from './server-options.ts';
import type { EventEncodings } from './watch/event-encoding.ts';

/** The dependencies of the handlers. */
export interface HandlerDependencies
  extends Pick<
    ApiServerOptions,
    | 'authorize'
    | 'rulesOf'
    | 'reviewToken'
    | 'readiness'
    | 'registry'
    | 'store'
    | 'cache'
    | 'tokens'
    | 'openTunnel'
    | 'openStream'
    | 'outbound'
    | 'world'
    | 'log'
    | 'clusterInfo'
    | 'savedObject'
  > {
  readonly limits: ServerLimits;
  readonly shares: UserShares;
  readonly streams: OpenStreams;
  readonly encodings: EventEncodings;
  readonly metrics: RequestMetrics;
  readonly largeBodies: LargeBodies;
}
