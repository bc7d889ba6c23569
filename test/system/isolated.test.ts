// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, socat, wg, wireguard-go, tcpdump, haproxy, curl

import { describe } from 'vitest';
import { hostLoss } from './isolated/host-loss.ts';
import { overlayNetwork } from './isolated/overlay-network.ts';
import { siteLoss } from './isolated/site-loss.ts';
import { slowLinks } from './isolated/slow-links.ts';
import { suiteWithCluster } from './support/cluster-suite.ts';
import { copyTestImages } from './support/test-image.ts';

/** Three data centers with one server and one node each, all on separate hosts. */
const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  await copyTestImages((await each.nodes()).map(({ name }) => each.engineSocket(name)));
});

describe('slow and lossy links between data centers', () => slowLinks(cluster));
describe('partition of a data center', () => siteLoss(cluster));
describe('loss of a host', () => hostLoss(cluster));
describe('overlay between three sites, one behind NAT', () => overlayNetwork(cluster));
