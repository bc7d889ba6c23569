import { createServer } from 'node:http';
import { connect } from 'node:net';
import type { Pod } from '@berth/api';
import { type ProxySectionEntry, proxySection } from '@berth/api/ingress';
import { ReceivedState } from '../../../packages/node-agent/src/session/received-state.ts';
import type { Entries, ProxyLab } from '../../support/node-agent/proxy-lab.ts';
import type { DashboardCluster } from './dashboard-cluster.ts';

/**
 * Adds a hollow node whose HAProxy serves the routes that the servers send, and reports its state and its traffic.
 * Each pod is an HTTP server on loopback that responds with the name of its image.
 */
export async function addProxyNode(cluster: DashboardCluster, lab: ProxyLab): Promise<void> {
  const state = new ReceivedState();
  const images = new Map<string | undefined, string | undefined>();
  const namesByUid = new Map<string | undefined, string | undefined>();
  const ports = new Map<string | undefined, Promise<number>>();
  const portOf = (pod: string | undefined): Promise<number> =>
    ports.getOrInsertComputed(pod, () => lab.listen(createServer((_, response) => response.end(images.get(pod)))));

  const onLoopback = async (sent: Iterable<readonly [string, ProxySectionEntry]>): Promise<Entries> => {
    const entries: Entries = {};
    for (const [key, entry] of sent) {
      if (entry.kind === 'frontend')
        entries[`bind ${key}`] = {
          kind: 'binding',
          frontend: key,
          port: entry.port === 80 ? lab.httpPort : lab.tlsPort,
        };
      if (entry.kind === 'endpoints') {
        const local = entry.endpoints.map(async (each) => ({
          ...each,
          address: '127.0.0.1',
          port: await portOf(each.pod),
        }));
        entries[key] = { ...entry, endpoints: await Promise.all(local) };
      } else if (entry.kind !== 'binding') entries[key] = entry;
    }
    return entries;
  };

  let applying = Promise.resolve();
  cluster.parts.defer(() => applying);
  const node = await cluster.addNode('edge', {
    state,
    sections: [proxySection.name],
    dialPod: async (uid) => connect(await portOf(namesByUid.get(uid)), '127.0.0.1'),
    onMessage(payload) {
      if (payload.$case === 'pod') {
        const { metadata, spec } = JSON.parse(Buffer.from(payload.value.pod).toString()) as Pod;
        images.set(metadata.name, spec.containers[0]?.image);
        namesByUid.set(metadata.uid, metadata.name);
      }
      const sent = state.takeComplete().get(proxySection.name)?.entries;
      if (sent !== undefined)
        applying = applying.then(async () =>
          lab.proxy.apply(await onLoopback(sent as Iterable<readonly [string, ProxySectionEntry]>)),
        );
    },
  });
  lab.onReport = (report) => node.reportSection(proxySection.name, report);
  if (lab.report !== undefined) lab.onReport(lab.report);
}
