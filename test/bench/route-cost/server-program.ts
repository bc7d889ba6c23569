/** A complete server in a process of its own. It answers each message with its longest turn since the last one. */

import { openTeamCluster } from '../../support/control-plane/team-cluster.ts';
import { turnProbe } from './turn-probe.ts';

const cluster = await openTeamCluster();
for (const name of ['team', 'other']) await cluster.createNamespace(name);
const peakMs = turnProbe();
const { kubeconfigPath, url } = cluster.server;
process.on('message', () => process.send?.(peakMs()));
process.on('disconnect', () => void cluster[Symbol.asyncDispose]().then(() => process.exit()));
process.send?.({
  url,
  kubeconfigPath,
  gatewayPort: cluster.ports[1],
  node: await cluster.identity('system:node:n1', 'system:nodes'),
});
