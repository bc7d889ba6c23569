// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, curl

import { testClusterPages } from './cluster-pages.ts';
import { clusterScripts } from './runnable-blocks.ts';

// The tutorial and the pages that share its cluster. A long test runs the pages that start clusters of their own.
testClusterPages(clusterScripts.slice(0, 1));
