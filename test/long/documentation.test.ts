// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, curl

import { testClusterPages } from '../repository/cluster-pages.ts';
import { clusterScripts } from '../repository/runnable-blocks.ts';

// The pages that start clusters of their own. A system test runs the tutorial.
testClusterPages(clusterScripts.slice(1));
