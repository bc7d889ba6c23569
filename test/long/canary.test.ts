import { type Pod, zoneLabel } from '@berth/api';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { runOnHost } from '../system/support/host-shell.ts';
import { record } from '../system/support/measured-times.ts';
import { isActive, nodeOf } from '../system/support/pod-status.ts';
import { copyTestImages, image } from '../system/support/test-image.ts';
import { elapsed } from '../system/support/waiting.ts';

// Three data centers with one node each. The client is on node-2, and canaries start on node-3.

const nodes = ['node-1', 'node-2', 'node-3'];
const from = 'node-2';
const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  await copyTestImages(nodes.map((name) => each.engineSocket(name)));
});
const labels = { app: 'web' };
const metadata = { name: 'web' };
const rollout = (...args: string[]) => cluster.attemptBerth(['rollout', ...args, 'deployment/web']);
const exitOfRollout = () =>
  expect.poll(async () => (await rollout('status', '--timeout', '20s')).code, { timeout: 240_000 });

async function apply(...items: readonly object[]): Promise<void> {
  const text = items.map((item) => JSON.stringify(item)).join('\n---\n');
  await expect.poll(() => cluster.attemptBerth(['apply', '-f', '-'], text)).toMatchObject({ code: 0 });
}

/** Its page has this status. It finishes the requests that are on their way when it is stopped. */
function release(version: string, status: number, steps: string, more: object = {}): Promise<void> {
  const script = [
    'mkdir -p /tmp/www/cgi-bin; cd /tmp/www; touch healthz',
    `printf '#!/bin/sh\\nprintf "HTTP/1.0 ${status} X\\\\r\\\\n\\\\r\\\\n"\\n' > cgi-bin/page; chmod +x cgi-bin/page`,
    "trap 'sleep 1; exit 0' TERM; httpd -f -p 8080 & wait",
  ];
  const container = {
    name: 'web',
    image,
    command: ['sh', '-c', script.join('\n')],
    env: [{ name: 'VERSION', value: version }],
    readinessProbe: { httpGet: { path: '/healthz', port: 8080 }, timeoutSeconds: 5 },
  };
  const annotations = {
    'berth.dev/canary': steps,
    'berth.dev/auto-rollback': '5s',
    'berth.dev/upgrade-domains': zoneLabel,
    'berth.dev/upgrade-domain-order': 'dc-3',
    ...more,
  };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [container] } },
  };
  return apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { ...metadata, annotations }, spec });
}

function autoscale(replicas: number): Promise<void> {
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
  const spec = { scaleTargetRef, minReplicas: replicas, maxReplicas: replicas };
  return apply({ apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler', metadata, spec });
}

/** The status codes of requests at up to 100 per second, by default to the ingress. */
async function statuses(
  count: number,
  options = '',
  to = cluster.plan.hosts.find(({ name }) => name === from)?.address,
): Promise<readonly string[]> {
  const commands = `curl -s --noproxy '*' --max-time 10 --rate 100/s -w '<%{http_code}>' ${options} 'http://${to}/cgi-bin/page?[1-${count}]' || true`;
  const output = await runOnHost(cluster.plan, from, { commands, env: { PATH: process.env['PATH'] } });
  return output.match(/(?<=<)\d{3}(?=>)/g) ?? ['no output'];
}

async function placement(): Promise<readonly string[]> {
  return (await cluster.kubectl.json<{ items: Pod[] }>('get', 'pods')).items.filter(isActive).map(nodeOf).sort();
}

test('the first revision skips the steps', async () => {
  await release('first', 200, '5%:manual');
  await autoscale(3);
  const defaultBackend = { service: { name: 'web', port: { number: 80 } } };
  await apply(
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: 80, targetPort: 8080 }] },
    },
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      metadata,
      spec: { ingressClassName: 'berth', defaultBackend },
    },
  );
  await expect.poll(placement).toEqual(nodes);
  await exitOfRollout().toBe(0);
  await expect.poll(() => statuses(9)).toEqual(Array(9).fill('200'));
});

test('a canary that returns 500 stays in its zone and loses its traffic', async () => {
  await release('failing', 500, '5%:manual');
  await exitOfRollout().toBe(5);
  expect(await placement()).toEqual([...nodes, 'node-3']);
  await expect.poll(() => statuses(40)).toContain('500');
  const tookMs = await elapsed(() => expect.poll(() => statuses(100), { interval: 1 }).not.toContain('500'));
  record({ what: 'canary returns 500 -> 100 good requests in a row' }, tookMs);
  expect(await rollout('status')).toMatchObject({ code: 3, stdout: expect.stringContaining('RequestErrors') });
});

test('blue/green has a preview, and an abort returns the traffic', async () => {
  await release('green', 202, '0%:manual, 100%:manual', { 'berth.dev/canary-preview': 'x-preview=1' });
  await exitOfRollout().toBe(5);
  await expect.poll(() => statuses(5, "-H 'x-preview: 1'")).toEqual(Array(5).fill('202'));
  expect(await statuses(50)).not.toContain('202');
  await rollout('promote');
  await exitOfRollout().toBe(5);
  await expect.poll(() => statuses(20)).toEqual(Array(20).fill('202'));
  await expect.poll(async () => (await rollout('status')).stdout).toMatch(/\(new\) +3\/3 +100% +[1-9]/);
  expect((await rollout('abort')).code).toBe(0);
  record(
    { what: 'abort acknowledged -> stable revision serves' },
    await elapsed(() => expect.poll(() => statuses(1), { interval: 1 }).toEqual(['200'])),
  );
  expect(await statuses(50, "-H 'x-preview: 1'")).toEqual(Array(50).fill('200'));
});

describe('with leader kills, scaling and 100 ms between zones', () => {
  const counts = new Map<string, number>();
  let isRolling = true;
  let clients: Promise<unknown> | undefined;

  beforeAll(async () => {
    for (const pair of ['dc-1 dc-2', 'dc-1 dc-3', 'dc-2 dc-3'])
      await cluster.dev('link', ...pair.split(' '), '--latency', '50ms');
    const clusterIp = await cluster.kubectl.run('get', 'service', 'web', '-o', 'jsonpath={.spec.clusterIP}');
    const request = async (to?: string) => {
      while (isRolling) for (const code of await statuses(20, '', to)) counts.set(code, (counts.get(code) ?? 0) + 1);
    };
    clients = Promise.all([request(), request(), request(), request(clusterIp)]);
  });

  afterAll(async () => {
    isRolling = false;
    await clients;
    process.stdout.write(`responses by status: ${JSON.stringify([...counts])}\n`);
    expect([...counts.keys()]).toEqual(['200']);
  });

  test.each(Array.from({ length: 20 }, (_, at) => at + 1))(
    'good rollout %i has no rollback and fails no request',
    async (round) => {
      await release(`good-${round}`, 200, round % 3 === 0 ? '0%:2s, 100%:4s' : '5%:2s, 33%:6s');
      await expect.poll(async () => (await rollout('status', '--no-wait')).stdout).toMatch(/step to end|step 2|rolled/);
      if (round % 2 === 1) await autoscale(round % 4 === 1 ? 4 : 3);
      if (round % 4 === 2 || round % 10 === 5) {
        const leader = await cluster.leader();
        await cluster.killProcess(leader);
        await cluster.start(leader);
      }
      await exitOfRollout().toBeOneOf([0, 3]);
      expect(await rollout('status')).toMatchObject({ code: 0 });
      expect([...counts.keys()]).toEqual(['200']);
      expect([...new Set(await placement())]).toEqual(nodes);
    },
  );
});
