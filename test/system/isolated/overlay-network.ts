import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { Pod } from '@berth/api';
import type { NetworkStatus } from '@berth/api/overlay';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fabricNamespace } from '../../../packages/cli/src/dev/isolated/fabric.ts';
import type { Cluster } from '../support/cluster.ts';
import { httpGet } from '../support/http-get.ts';
import { spreadOver, webDeployment } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { nodeOf, untilReady } from '../support/pod-status.ts';

const namespace = 'overlay';
const app = 'web';
const nodes = ['node-1', 'node-2', 'node-3'];

/** The router has no routes to pods, and the node of dc-3 is behind NAT. */
export function overlayNetwork(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  let pods: readonly Pod[] = [];
  const podOn = (node: string): Pod => pods.find((pod) => nodeOf(pod) === node) as Pod;
  /** Runs through the node's engine, so that it does not depend on the servers. */
  const inPod = (node: string, script: string): Promise<string> => {
    const id = (podOn(node).status?.containerStatuses?.[0]?.containerID ?? '').replace('docker://', '');
    return cluster.engineOf(node).run('exec', id, 'sh', '-c', script);
  };
  const status = async () =>
    JSON.parse(await cluster.kubectl.run('get', '--raw', '/berth/v1/network')) as NetworkStatus;
  const pathsFrom = async (node: string): Promise<readonly string[]> => {
    const { peers = [] } = (await status()).nodes.find(({ name }) => name === node) ?? {};
    return peers.map(({ node: to, path, relay, reachable }) => `${to} ${relay ?? path} ${reachable}`).sort();
  };

  beforeAll(async () => {
    await cluster.dev('router', '--pod-routes', 'off', '--nat', 'dc-3');
    const topologySpreadConstraints = [
      { ...spreadOver('kubernetes.io/hostname', app), whenUnsatisfiable: 'DoNotSchedule' as const },
    ];
    await kubectl.apply(webDeployment({ name: app, replicas: 3, spec: { topologySpreadConstraints } }));
    await kubectl.run('expose', 'deployment', app, '--port=80', '--target-port=http');
    pods = await untilReady(kubectl, namespace, { app, count: 3, withinMs: 90_000 });
  });
  afterAll(async () => {
    await cluster.dev('link', 'dc-1', 'dc-3', '--heal');
    await cluster.dev('router', '--pod-routes', 'on', '--nat', 'none');
  });

  test('the status shows encrypted paths between all nodes, and no relay is behind NAT', async () => {
    await expect.poll(async () => (await status()).relays.toSorted()).toEqual(['node-1', 'node-2']);
    await expect.poll(() => pathsFrom('node-3')).toEqual(['node-1 wireguard true', 'node-2 wireguard true']);
    await expect
      .poll(async () => (await cluster.berth('network', 'status')).match(/ wireguard +yes +[\d.]+ ms +\d+% +1420$/gm))
      .toHaveLength(6);
    const metrics = await cluster.kubectl.run('get', '--raw', '/api/v1/nodes/node-1/proxy/metrics');
    expect(metrics).toContain('berth_agent_peer_path_info{peer="node-3",path="wireguard",relay="",encrypted="true"} 1');
  });

  test('every pod reaches every pod and the Service, and a capture at the router shows nothing readable', async () => {
    const dump = [
      'tcpdump',
      '-i',
      'any',
      '-n',
      '-A',
      '-l',
      '--immediate-mode',
      `not net ${cluster.plan.network}.0.0/24 and not tcp portrange 6443-6445`,
    ];
    const capture = spawn('ip', ['netns', 'exec', fabricNamespace(cluster.plan), ...dump]);
    using _capture = { [Symbol.dispose]: () => void capture.kill() };
    const captured = text(capture.stdout);
    let notes = '';
    capture.stderr.on('data', (chunk) => {
      notes += chunk;
    });
    await expect.poll(() => notes).toContain('listening on');
    const pages = pods.map(({ metadata }) => `${metadata.name} version 1`).sort();
    const pagesAt = async (node: string, hosts: readonly unknown[]) => {
      const output = await inPod(node, `for host in ${hosts.join(' ')}; do wget -q -O - http://$host/; done`);
      return [...new Set(output.trim().split('\n'))].sort();
    };
    const clusterIp = await kubectl.run('get', 'service', app, '-o', 'jsonpath={.spec.clusterIP}');
    for (const node of nodes) {
      expect(
        await pagesAt(
          node,
          pods.map((pod) => `${pod.status?.podIP}:8080`),
        ),
      ).toEqual(pages);
      await expect.poll(() => pagesAt(node, Array(15).fill(clusterIp))).toEqual(pages);
    }
    capture.kill();
    await once(capture, 'exit');
    const packets = await captured;
    expect(packets).toMatch(/\.254\.\d+ > [\d.]+\.6446: UDP/);
    for (const readable of ['HTTP/1', 'version 1', ...pods.map((pod) => `${pod.status?.podIP}.`)])
      expect(packets.includes(readable), readable).toBe(false);
  });

  test('a connection survives a one-way cut of its path, through a relay', async () => {
    const server = inPod('node-3', 'busybox nc -l -p 9000 -e cat');
    const ticks = '(while [ ! -e /tmp/stop ]; do echo tick; sleep 0.1; done; echo last)';
    await expect.poll(() => inPod('node-3', 'cat /proc/net/tcp /proc/net/tcp6 || true')).toContain(':2328 ');
    const client = inPod(
      'node-1',
      `${ticks} | busybox nc ${podOn('node-3').status?.podIP} 9000 | busybox tee /tmp/echoes | busybox tail -n 1`,
    );
    // If the test fails early, these end with their pods.
    for (const running of [server, client]) running.catch(() => undefined);
    await expect.poll(() => inPod('node-1', 'cat /tmp/echoes')).toContain('tick');
    await cluster.dev('link', 'dc-1', 'dc-3', '--cut', '--one-way');
    await expect.poll(() => pathsFrom('node-1')).toContain('node-3 node-2 true');
    await inPod('node-1', 'touch /tmp/stop');
    expect(await client).toBe('last\n');
    await server;
    await cluster.dev('link', 'dc-1', 'dc-3', '--heal');
  });

  test('a load balancer gets an address from a pool, and the node in its subnet serves it', async () => {
    const address = `${cluster.plan.network}.2.200`;
    const metadata = { name: 'berth-address-pools', namespace: 'kube-system' };
    await cluster.kubectl.apply({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata,
      data: { lab: `addresses: [${address}]` },
    });
    await kubectl.run('annotate', 'service', app, 'berth.dev/address-pool=lab');
    await kubectl.run('patch', 'service', app, '-p', '{"spec":{"type":"LoadBalancer"}}');
    await expect.poll(async () => (await httpGet(`http://${address}/`)).body).toContain('version 1');
    await expect
      .poll(async () => (await status()).nodes.map(({ addresses }) => addresses))
      .toEqual([[], [{ address, pool: 'lab' }], []]);
  });
}
