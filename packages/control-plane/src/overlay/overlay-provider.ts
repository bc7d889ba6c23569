import { isIPv4 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { type Node, networkSettings, networkSettingsKey, previousOverlayFields, resources } from '@berth/api';
import {
  networkFactsOf,
  type OverlayNode,
  type OverlaySettings,
  overlaySection,
  publicAddressAnnotation,
  rotateKeysAnnotation,
} from '@berth/api/overlay';
import type { ObjectCache } from '@berth/registry';
import { nodeRoute } from '../gateway/network-table.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';
import { chooseRelays, type RelayCandidate, relayCandidate } from './relay-choice.ts';

const { configMaps, nodes } = resources;

/** Gives every node the addresses and public keys of all nodes, and the relays. */
export const overlayProvider: OpenSectionProvider = ({ cache }) => ({
  section: overlaySection,
  concerns({ resource, key, before, after }) {
    if (resource === configMaps.resource) return key === networkSettingsKey;
    if (resource !== nodes.resource) return false;
    const [was, is] = [before, after].map((node) => node && candidateOf(node as unknown as Node));
    return !isDeepStrictEqual(was, is);
  },
  build() {
    const { settings, members } = overlayOf(cache);
    const listed = settings.overlay === 'on' ? members : [];
    const entries = new Map<string, OverlaySettings | OverlayNode>(listed.map((node) => [`node/${node.name}`, node]));
    entries.set('settings', settings);
    return () => entries;
  },
});

/** Depends only on stored objects, so all servers agree. */
export function overlayOf(cache: Pick<ObjectCache, 'of'>): {
  readonly settings: OverlaySettings;
  readonly members: readonly OverlayNode[];
} {
  const configMap = cache.of(configMaps).get(networkSettingsKey);
  const overlay = configMap === undefined ? 'undecided' : networkSettings(configMap).overlay;
  const candidates = cache
    .of(nodes)
    .list()
    .flatMap((node) => candidateOf(node) ?? [])
    .sort((a, b) => a.createdAt.localeCompare(b.createdAt) || a.node.name.localeCompare(b.node.name));
  const isOn = overlay === 'on';
  return {
    settings: {
      overlay,
      relays: isOn ? chooseRelays(candidates) : [],
      mayRotateKeys: isOn && candidates.every(({ readySince }) => readySince !== undefined),
    },
    members: candidates.map(({ node }) => node),
  };
}

/** Cached objects are immutable. */
const knownCandidates = new WeakMap<Node, RelayCandidate | undefined>();

function candidateOf(node: Node): RelayCandidate | undefined {
  if (!knownCandidates.has(node)) {
    const member = overlayNode(node);
    knownCandidates.set(node, member && relayCandidate(node, member));
  }
  return knownCandidates.get(node);
}

function overlayNode(node: Node): OverlayNode | undefined {
  const [route] = nodeRoute(node);
  if (route === undefined) return undefined;
  const { annotations = {} } = node.metadata;
  const { [publicAddressAnnotation]: publicAddress = '', [rotateKeysAnnotation]: rotationRequest } = annotations;
  const facts = networkFactsOf(node);
  return {
    name: route.nodeName,
    createdAt: node.metadata.creationTimestamp ?? '',
    zone: route.zone,
    family: 'IPv4',
    address: route.nodeIp,
    ...(isIPv4(publicAddress) ? { publicAddress } : {}),
    podCidr: route.podCidr,
    ...previousOverlayFields,
    ...(facts === undefined ? {} : { facts }),
    ...(rotationRequest === undefined ? {} : { rotationRequest: rotationRequest.slice(0, 64) }),
  };
}
