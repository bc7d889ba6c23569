// A server's work for heartbeats and for reconnecting agents grows with the number of nodes, so the timeouts do too.

/** The heartbeat interval at the factor 1. */
export const heartbeatIntervalMs = 300;
/** An agent leaves a silent server after this time, multiplied by its factor. */
const agentTimeoutMs = 4 * heartbeatIntervalMs;
/** The budget of one server. Above it, the interval grows. */
const heartbeatsPerSecondMax = 500;
const sessionsPerFactor = (heartbeatsPerSecondMax * heartbeatIntervalMs) / 1_000;
const serverFactorMax = 4;

/** The agents of this many nodes reconnect within the ordinary grace periods. */
export const smallClusterNodesMax = 100;
const reconnectMsPerNode = 10;
const reconnectMsMax = 30_000;

/**
 * The multiple of the heartbeat interval, and of a session's timeout, that keeps a server within its budget. Each server
 * expects at least half of the nodes, so that its agents already have the longer timeouts when another server fails.
 */
export function heartbeatFactor(nodeCount: number, sessionCount = 0): number {
  return Math.max(1, Math.ceil(Math.max(nodeCount / 2, sessionCount) / sessionsPerFactor));
}

/** The highest factor that another server can have given to its agents. */
export function highestHeartbeatFactor(nodeCount: number): number {
  return heartbeatFactor(nodeCount, nodeCount);
}

/**
 * The multiple of the timeouts between a follower and the leader. It is capped, because agents renew the leases of their
 * volume fences until their server reports that it has lost the leader, which must take less than 10 s.
 */
export function serverTimeoutFactor(nodeCount: number): number {
  return Math.min(serverFactorMax, heartbeatFactor(nodeCount));
}

/** The additional time that agents get when all sessions of a server must move to the other servers. */
export function reconnectDelayMs(nodeCount: number): number {
  return Math.min(reconnectMsMax, Math.max(0, nodeCount - smallClusterNodesMax) * reconnectMsPerNode);
}

/** The additional grace period after the loss of a server, whose agents can notice it later than the leader does. */
export function serverLossDelayMs(nodeCount: number): number {
  const noticeMs = (highestHeartbeatFactor(nodeCount) - serverTimeoutFactor(nodeCount)) * agentTimeoutMs;
  return noticeMs + reconnectDelayMs(nodeCount);
}
