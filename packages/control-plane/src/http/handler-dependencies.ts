import type { UserShares } from '../fairness/user-shares.ts';
import type { EventEncodings } from './event-encoding.ts';
import type { LargeBodies } from './large-bodies.ts';
import type { OpenStreams } from './open-streams.ts';
import type { RequestMetrics } from './request-metrics.ts';
import type { ApiServerOptions, ServerLimits } from './server-options.ts';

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
    | 'world'
    | 'log'
    | 'clusterInfo'
  > {
  readonly limits: ServerLimits;
  readonly shares: UserShares;
  readonly streams: OpenStreams;
  readonly encodings: EventEncodings;
  readonly metrics: RequestMetrics;
  readonly largeBodies: LargeBodies;
}
