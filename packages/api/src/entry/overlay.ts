// `@berth/api/overlay`: the overlay network.
export type { AgentNetworkStatus, NetworkStatus, NodeNetworkStatus, PeerStatus } from '../network/network-status.ts';
export {
  checkedNetworkFacts,
  isInSubnets,
  isPrivateAddress,
  type NodeNetworkFacts,
  networkFactsAnnotation,
  networkFactsOf,
  nodeSubnetsMax,
  type OverlayKeyRole,
  type OverlayKeys,
  type OverlayNode,
  type OverlaySettings,
  overlayKeyRoles,
  overlaySection,
  publicAddressAnnotation,
  relayAnnotation,
  rotateKeysAnnotation,
} from '../network/overlay.ts';
