// A shop on a cluster in virtual time, for the tests of its copies. The fixture plays the nodes' proxies and copies of data.
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ApiObject, copySourceOf, type Kind, type Namespace, type Node, resources, type Stored } from '@berth/api';
import { type DataReport, type DataStep, joinedReports } from '@berth/api/databases';
import { proxyStatusAnnotation } from '@berth/api/ingress';
import { cloneRecordOf, snapshotResources, withCloneRecord } from '@berth/api/volume-copy';
import { expect, onTestFinished } from 'vitest';
import { type DeployOptions, deploy } from '../../packages/cli/src/stack/deploy.ts';
import { deployPreview, type PreviewFlags } from '../../packages/cli/src/stack/stack-preview.ts';
import { readStack } from '../../packages/cli/src/stack/stack-project.ts';
import { type CommandContext, VirtualCluster } from '../support/commands/virtual-cluster.ts';

export const waiting = {
  dryRun: false,
  wait: true,
  timeoutSeconds: 90,
};

export function shop(version: number, more: object = {}): object {
  const migrated = { migrate: { condition: 'service_completed_successfully' } };
  const services = {
    db: { image: 'db:1', restart: 'always', volumes: ['data:/data'], ports: ['127.0.0.1:5432:5432'] },
    migrate: { image: `app:${version}`, depends_on: ['db'] },
    web: {
      ...{ image: `app:${version}`, depends_on: migrated, ports: ['8080:80'], secrets: ['key'] },
      ...{ 'x-berth-host': { host: 'shop.test', port: 80 }, deploy: { replicas: 2 } },
    },
    nightly: { image: `app:${version}`, 'x-berth-schedule': '* * * * *', profiles: ['never'] },
  };
  return { services: { ...services, ...more }, volumes: { data: {} }, secrets: { key: { file: 'compose.json' } } };
}

/** Plays the nodes that read the data of a copy. What `found` gives is added to a report of intact volumes. */
export function reportData(
  { copyObservers }: VirtualCluster,
  found: (step: DataStep, namespace: string) => Partial<DataReport>,
): void {
  const { readData } = copyObservers;
  copyObservers.readData = async (request) =>
    joinedReports([await readData(request), found(request.step, request.namespace)]);
}

export function deletedOrders(count: number, total = 5): Partial<DataReport> {
  const place = { claim: 'data', kind: 'postgresql', service: 'db', database: 'shop', table: 'orders' };
  return { losses: [{ ...place, change: 'deleted', count, excused: total - count, total }] };
}

interface Outcome {
  readonly code: number;
  readonly output: string;
}

export interface CopiedShop {
  readonly cluster: VirtualCluster;
  readonly context: CommandContext & { readonly stack: string; readonly namespace: string };
  run(project: object, options?: Partial<DeployOptions>): Promise<Outcome>;
  preview(name: string, project: object, flags?: Partial<PreviewFlags>): Promise<Outcome>;
  printed(): string;
  list<T extends ApiObject>(kind: Kind<T>, namespace?: string): readonly Stored<T>[];
  copies(): readonly Stored<Namespace>[];
  imageOf(pod: string, namespace?: string): string | undefined;
  /** The identities and generations of the stack's own objects. */
  production(): readonly string[];
  untilClean(): Promise<void>;
}

export async function openShop(): Promise<CopiedShop> {
  const cluster = await VirtualCluster.open({ modelledNodes: 2 });
  const directory = mkdtempDisposableSync(join(tmpdir(), 'berth-rehearsal-'));
  onTestFinished(() => cluster[Symbol.asyncDispose]().finally(directory.remove));
  const { cache, registry } = cluster.core;
  const list = <T extends ApiObject>(kind: Kind<T>, namespace?: string) => cache.of(kind).list(namespace);
  const writes = { requester: { user: 'node', groups: ['system:masters'] }, cause: 'test' };
  for (const kind of [resources.persistentVolumes, registry.kinds.of(snapshotResources.contents)] as readonly Kind[])
    cluster.world.timers.every(200, () => {
      for (const { metadata } of list(kind).filter((each) => cloneRecordOf(each) && !cloneRecordOf(each)?.outcome)) {
        const done = (each: ApiObject) => {
          const record = cloneRecordOf(each);
          return record && withCloneRecord(each, { ...record, outcome: { state: 'done', takenAtMs: 1 } });
        };
        void registry.modify(kind, metadata, 'object', done, writes).catch(() => undefined);
      }
    });
  const proxy = {
    [proxyStatusAnnotation]: JSON.stringify({ state: 'ready', ports: [10_000, 10_001], challenges: [] }),
  };
  for (const { metadata } of list(resources.nodes)) {
    const withProxy = (node: Node): Node => ({
      ...node,
      metadata: { ...node.metadata, annotations: { ...node.metadata.annotations, ...proxy } },
    });
    await cluster.world.run(registry.modify(resources.nodes, metadata, 'object', withProxy, writes));
  }
  const own = { ...cluster.contextOf({ namespace: 'shop' }), stack: 'shop', namespace: 'shop' };
  let output: string[] = [];
  const print = (text = ''): void => void output.push(text);
  const context = { ...own, terminal: { ...own.terminal, line: print, error: print } };
  async function run(project: object, options: Partial<DeployOptions> = {}) {
    output = [];
    const file = join(directory.path, 'compose.json');
    writeFileSync(file, JSON.stringify(project));
    const read = await readStack('shop', { composeFile: [file] }, context.terminal, { hasLocalNodes: false });
    if (read === undefined) throw new Error(output.join('\n'));
    const code = await deploy(context, read, { ...waiting, push: false, registryAuth: false, ...options });
    return { code, output: output.join('\n') };
  }
  async function preview(name: string, project: object, flags: Partial<PreviewFlags> = {}) {
    output = [];
    const file = join(directory.path, 'compose.json');
    writeFileSync(file, JSON.stringify(project));
    const defaults = { composeFile: [file], domain: 'localhost', expires: 3_600, timeout: 90, registryAuth: false };
    const code = await deployPreview(context, name, { ...defaults, ...flags }).catch(
      (error: Error) => print(error.message) ?? 1,
    );
    return { code, output: output.join('\n') };
  }
  const copies = () => list(resources.namespaces).filter((each) => copySourceOf(each));
  /** Without a real node, a deleted volume waits for the removal of its directory. */
  const leftovers = () =>
    [
      ...copies(),
      ...list(registry.kinds.of(snapshotResources.snapshots)),
      ...list(registry.kinds.of(snapshotResources.contents)),
      ...list(resources.secrets, 'shop').filter(({ type }) => type === 'berth.dev/release-plan'),
      ...list(resources.persistentVolumes).filter(
        ({ spec, status }) => spec?.claimRef?.namespace !== 'shop' && status?.phase !== 'Released',
      ),
    ].map(({ metadata }) => metadata.name);
  const production = () =>
    [resources.pods, resources.persistentVolumeClaims, resources.deployments, resources.services].flatMap((kind) =>
      list(kind as Kind, 'shop').map(({ metadata }) => `${metadata.name} ${metadata.uid} ${metadata.generation}`),
    );
  expect((await run(shop(1))).code, output.join('\n')).toBe(0);
  const untilClean = () => cluster.eventually(async () => expect(leftovers()).toEqual([]));
  const imageOf = (pod: string, namespace = '') =>
    cache.of(resources.pods).get(`${namespace}/${pod}`)?.spec.containers[0]?.image;
  return {
    cluster,
    context,
    copies,
    imageOf,
    list,
    preview,
    production,
    run,
    untilClean,
    printed: () => output.join('\n'),
  };
}
