export { withBalancerIps } from './balancer-addresses.ts';
export { channelOptions } from './channel-options.ts';
export { aeadCipherSuites, withAeadCipherSuites } from './cipher-suites.ts';
export { ConnectionAttempts } from './connection-attempts.ts';
export { abandonmentMessage, epochHeader, isAbandoned, parseEpoch } from './epoch.ts';
export * as agentV1 from './generated/berth/agent/v1/agent.ts';
export * as sectionV1 from './generated/berth/agent/v1/section.ts';
export * as consensusV1 from './generated/berth/consensus/v1/consensus.ts';
export * as serverV1 from './generated/berth/server/v1/server.ts';
export * as registrationV1 from './generated/kubelet/pluginregistration/v1/registration.ts';
export { type NetworkEntry, networkEntries, networkSection, tableOfEntries } from './network-section.ts';
export {
  connectingMsMax,
  grpcNetwork,
  type RpcClientClass,
  type RpcNetwork,
  type RpcServer,
  tcpKeepAliveMs,
  withTcpKeepAlive,
} from './rpc-network.ts';
export {
  addHashes,
  bucketCount,
  decodeEntries,
  type EntryChange,
  encodeEntries,
  packHashes,
} from './section-changes.ts';
export { type ChannelEnd, type ChannelMessage, ChannelSocket, channel, drained } from './streams/channel-socket.ts';
export { ChannelWebSocket } from './streams/channel-web-socket.ts';
export { SpdyConnection } from './streams/spdy-connection.ts';
export type { SpdyStream } from './streams/spdy-stream.ts';
export {
  endpointOrder,
  entryKey,
  routeOrder,
  withEndpointChanges,
  withListChanges,
} from './table-changes.ts';
