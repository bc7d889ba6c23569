import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Event, Node, Pod } from '@berth/api';
import { beforeAll, expect, test } from 'vitest';
import { devDirectory } from '../../packages/cli/src/dev/cluster-state.ts';
import { untilLost, untilReadyNode } from '../system/scenarios/node-loss.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { run } from '../system/support/command.ts';
import { containerRuns } from '../system/support/docker.ts';
import { runOnHost } from '../system/support/host-shell.ts';
import { record } from '../system/support/measured-times.ts';
import { containerIds, isReady, nodeOf, untilPods, untilReady } from '../system/support/pod-status.ts';
import { copyTestImages, exitingOnSigterm, image } from '../system/support/test-image.ts';
import { elapsed, until } from '../system/support/waiting.ts';

// The data center dc-2, with two nodes and a minority of the servers, loses its uplink and then its power.

const namespace = 'default';
const withinMs = 120_000;
/** Longer than the time after which the servers delete the pods of a lost node. */
const outageMs = 15 * 60_000;
const site = ['node-3', 'node-4'];

const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--offline-start', '1h', '--port', '0');
  await copyTestImages(['node-1', 'node-2', ...site].map((name) => each.engineSocket(name)));
});
const kubectl = cluster.kubectl.in(namespace);
let certificate = '';
let addresses: Record<string, string | undefined> = {};
let cutMs = 0;

interface Workload {
  readonly node: string;
  readonly script?: string;
  /** The annotations of its claim, which makes it a StatefulSet. */
  readonly claim?: Readonly<Record<string, string>>;
}

function workload(app: string, { claim, node, script }: Workload): object {
  const labels = { app };
  const host = { key: 'kubernetes.io/hostname', operator: 'In', values: [node] };
  const container = {
    ...{ name: 'main', image, imagePullPolicy: 'Never', command: script && exitingOnSigterm(script) },
    volumeMounts: claim && [{ name: 'data', mountPath: '/data' }],
  };
  const preferred = [{ weight: 100, preference: { matchExpressions: [host] } }];
  const canMove = claim?.['berth.dev/standby-interval'] !== undefined;
  const spec = {
    ...(canMove
      ? { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } } }
      : { nodeSelector: { [host.key]: node } }),
    tolerations: [{ key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' }],
    terminationGracePeriodSeconds: 2,
    containers: [container],
  };
  const storage = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Mi' } } };
  const claims = claim && {
    serviceName: app,
    volumeClaimTemplates: [{ metadata: { name: 'data', annotations: claim }, spec: storage }],
  };
  return {
    ...{ apiVersion: 'apps/v1', kind: claim ? 'StatefulSet' : 'Deployment', metadata: { name: app } },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec }, ...claims },
  };
}

async function createSecret(): Promise<void> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'berth-offline-'));
  const [key, chain] = [join(directory.path, 'key.pem'), join(directory.path, 'chain.pem')];
  const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=shop.test -addext subjectAltName=DNS:shop.test';
  await run('openssl', [...request.split(' '), '-keyout', key, '-out', chain]);
  certificate = await readFile(chain, 'utf8');
  await kubectl.run('create', 'secret', 'tls', 'shop', '--key', key, '--cert', chain);
}

/** Requests the shop from a machine of the site, through the proxy on the other node than the web server's. */
function shopPage(): Promise<string> {
  const address = cluster.plan.hosts.find(({ name }) => name === 'node-4')?.address;
  const target = `--noproxy '*' --resolve shop.test:443:${address} https://shop.test/`;
  const commands = `curl -sf --max-time 2 --cacert <(echo "$CA") ${target}`;
  return runOnHost(cluster.plan, 'server-2', { commands, env: { PATH: process.env['PATH'], CA: certificate } });
}

function untilShopServes(text: string, limitMs: number): Promise<string> {
  return until({
    what: `the shop shows ${text}`,
    withinMs: limitMs,
    poll: shopPage,
    condition: (page) => page === text,
  });
}

async function runningAtSite() {
  return (await Promise.all(site.map((node) => cluster.engineOf(node).runningOf({ namespace })))).flat();
}

/** Runs a script in a pod of the site without the servers. */
async function inPod(app: string, script: string): Promise<string> {
  for (const engine of site.map((node) => cluster.engineOf(node)))
    for (const { Config, Id } of await engine.runningOf({ namespace }))
      if (appOf(Config.Labels) === app) return (await engine.run('exec', Id, 'sh', '-c', script)).trim();
  throw new Error(`no pod of ${app} runs at the site`);
}

function appOf(labels: Readonly<Record<string, string>>): string {
  return labels['berth.dev/pod']?.split('-')[0] ?? '';
}

async function setLinks(quality: '--cut' | '--heal'): Promise<void> {
  for (const other of ['1', '3']) await cluster.dev('link', '2', other, quality);
}

const fetching = (name: string): string => `busybox timeout 2 wget -q -O - http://${name}:8080/ 2>/dev/null`;

beforeAll(async () => {
  await createSecret();
  const copying = `while :; do ${fetching('db')} >/tmp/new && busybox mv /tmp/new /tmp/www/index.html; sleep 0.5; done`;
  const backend = { service: { name: 'web', port: { number: 8080 } } };
  const networking = { apiVersion: 'networking.k8s.io/v1', metadata: { name: 'shop' } };
  await kubectl.apply(
    workload('db', { node: 'node-4', claim: {}, script: 'httpd -f -p 8080 -h /data & wait' }),
    workload('web', { node: 'node-3', script: `mkdir /tmp/www; httpd -p 8080 -h /tmp/www; ${copying}` }),
    workload('other', { node: 'node-3' }),
    workload('deleted', { node: 'node-4' }),
    workload('copied', { node: 'node-4', claim: { 'berth.dev/standby-interval': '10s' } }),
    ...['db', 'web'].map((app) => ({
      ...{ apiVersion: 'v1', kind: 'Service', metadata: { name: app } },
      spec: { selector: { app }, ports: [{ port: 8080 }] },
    })),
    {
      ...{ ...networking, kind: 'NetworkPolicy' },
      spec: {
        podSelector: { matchLabels: { app: 'db' } },
        ingress: [{ from: [{ podSelector: { matchLabels: { app: 'web' } } }] }],
      },
    },
    {
      ...{ ...networking, kind: 'Ingress' },
      spec: {
        tls: [{ hosts: ['shop.test'], secretName: 'shop' }],
        rules: [{ host: 'shop.test', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }],
      },
    },
  );
  const pods: Pod[] = [];
  for (const app of ['db', 'web', 'other', 'deleted', 'copied'])
    pods.push(...(await untilReady(kubectl, namespace, { app, count: 1, withinMs })));
  expect(pods.map(nodeOf)).toEqual(['node-4', 'node-3', 'node-3', 'node-4', 'node-4']);
  addresses = Object.fromEntries(pods.map(({ metadata, status }) => [metadata.labels?.['app'], status?.podIP]));
  await inPod('db', 'echo -n order-1 >/data/index.html');
  await untilShopServes('order-1', withinMs);
  await kubectl.run('wait', '--for=condition=berth.dev/Standby', 'pvc/data-copied-0', '--timeout=120s');
  // A generation that has this label also has everything before it.
  await kubectl.run('label', 'node', ...site, 'workloads=are-complete');
  for (const node of site) {
    const file = join(devDirectory(cluster.directory).dataOf(node), 'offline-start');
    const condition = (bytes: Buffer): boolean => bytes.includes('are-complete');
    await until({ what: `${node} has saved its state`, withinMs, poll: () => readFile(file), condition });
  }
});

test('the site serves HTTPS with its data within a minute of its boot', async () => {
  await setLinks('--cut');
  cutMs = performance.now();
  await cluster.dev('kill', 'dc-2');
  await untilLost(cluster.kubectl, 'node-4', withinMs);
  await cluster.berth('volume', 'failover', 'data-copied-0', '--from', 'node-4', '--yes');
  await kubectl.run('delete', 'deployment', 'deleted', '--wait=false');
  await cluster.dev('start', 'dc-2');
  const tookMs = await elapsed(() => untilShopServes('order-1', 60_000));
  record({ what: 'HTTPS after a boot without a server' }, tookMs);
  await inPod('db', 'echo -n order-2 >/data/index.html');
  await untilShopServes('order-2', withinMs);
});

test('the pods have their addresses, tokens and policies, and the pod whose volume failed over does not start', async () => {
  const apps = ['db', 'deleted', 'other', 'web'];
  await expect.poll(async () => (await runningAtSite()).map(({ Config }) => appOf(Config.Labels)).sort()).toEqual(apps);
  for (const app of apps) expect(await inPod(app, 'busybox ip address show eth0')).toContain(`${addresses[app]}/`);
  expect(await inPod('web', 'cat /var/run/secrets/kubernetes.io/serviceaccount/token')).toMatch(/^ey.+\..+\./);
  expect(await inPod('other', fetching('web'))).toBe('order-2');
  expect(await inPod('other', `${fetching('db')} || echo denied`)).toBe('denied');
  expect(cluster.logTail('node-4', 1_000)).toMatch(/default\/copied-0.*StandbyCopy/);
});

test('a restart of an agent changes nothing', async () => {
  const before = containerRuns(await runningAtSite());
  await cluster.killProcess('node-3');
  await cluster.start('node-3');
  await inPod('db', 'echo -n order-3 >/data/index.html');
  await untilShopServes('order-3', withinMs);
  expect(await inPod('other', `${fetching('db')} || echo denied`)).toBe('denied');
  expect(containerRuns(await runningAtSite())).toEqual(before);
});

test('when the link returns, the deleted pod stops, no other restarts, and events report the start', async () => {
  const staying = (await runningAtSite()).filter(({ Config }) => appOf(Config.Labels) !== 'deleted');
  await pause(Math.max(0, cutMs + outageMs - performance.now()));
  await setLinks('--heal');
  for (const node of site) await untilReadyNode(cluster.kubectl, node, withinMs);
  await untilPods(kubectl, namespace, {
    app: 'deleted',
    what: 'it is gone',
    withinMs,
    condition: (all) => all.length === 0,
  });
  const reported = async () =>
    containerIds((await kubectl.json<{ items: Pod[] }>('get', 'pods')).items.filter(isReady));
  await expect.poll(reported).toEqual(expect.arrayContaining(staying.map(({ Id }) => Id)));
  expect(containerRuns(await runningAtSite())).toEqual(containerRuns(staying));
  expect(await shopPage()).toBe('order-3');
  const events = async () =>
    (await kubectl.json<{ items: Event[] }>('get', 'events', '--field-selector', 'reason=OfflineStart')).items
      .map(({ involvedObject, message }) => `${involvedObject.name}: ${message?.replace(/^.*?\. /, '')}`)
      .sort();
  await expect
    .poll(events)
    .toEqual(['node-3: Pods started: 2. Pods left out: 0.', 'node-4: Pods started: 2. Pods left out: 1.']);
  expect((await kubectl.json<Node>('get', 'node', 'node-3')).metadata.labels).toMatchObject({
    'berth.dev/offline-start': 'true',
  });
});
