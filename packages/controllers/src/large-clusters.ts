// A server's work for heartbeats and for reconnecting agents grows with the number of nodes, so the timeouts do too.

const nodesPerHeartbeatFactor = 300;
const heartbeatFactorMax = 4;

/** The agents of this many nodes reconnect within the ordinary grace periods. */
const nodesWithoutDelay = 100;
const reconnectMsPerNode = 10;
const reconnectMsMax = 30_000;

/** The multiple of the heartbeat interval, and of a session's timeout, that applies to a cluster of this size. */
export function heartbeatFactor(nodeCount: number): number {
  return Math.min(heartbeatFactorMax, Math.max(1, Math.ceil(nodeCount / nodesPerHeartbeatFactor)));
}

/** The additional time that agents get when all sessions of a server must move to the other servers. */
export function reconnectDelayMs(nodeCount: number): number {
  return Math.min(reconnectMsMax, Math.max(0, nodeCount - nodesWithoutDelay) * reconnectMsPerNode);
}
