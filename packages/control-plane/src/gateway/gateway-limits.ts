import { heartbeatIntervalMs } from '@berth/controllers';

/** The timeouts of the agent gateway, in milliseconds. */
export interface GatewayLimits {
  /** The heartbeat interval that agents are given. */
  readonly heartbeatIntervalMs: number;
  /** A session is closed after this long without a message. */
  readonly silenceMs: number;
  /** An agent that reads nothing for this long is disconnected. It reconnects and gets the latest state. */
  readonly blockedMs: number;
  /** The time allowed between opening a session and its hello. */
  readonly helloMs: number;
  /** The time that agents get at shutdown to move to another server. */
  readonly goodbyeMs: number;
}

/**
 * With these defaults, a machine that disappears is detected after 1 to 1.2 s. With the node's 2 s grace period and the
 * 1 s before its pods are replaced, failover takes about 4 s. A killed agent is detected immediately.
 */
export const defaultGatewayLimits: GatewayLimits = {
  heartbeatIntervalMs,
  silenceMs: 1_000,
  blockedMs: 10_000,
  helloMs: 5_000,
  goodbyeMs: 2_000,
};

/** The interval at which session timeouts are checked. */
export const silenceTickMs = 200;
