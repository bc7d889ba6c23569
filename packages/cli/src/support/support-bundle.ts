import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import type { Node, Pod, ServerEntry } from '@berth/api';
import { discover, pathOf } from '@berth/client/basics';
import { messageOf } from '@berth/world';
import { pack } from 'tar-stream';
import type { ApiClient, ApiRequest } from '../client/api-client.ts';
import { SshHost, type SshOptions } from '../remote/ssh.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { Redaction, withoutCredentials } from './redaction.ts';
import { type LogSource, logLinesMax, remoteLogs } from './service-logs.ts';

export interface BundleFlags extends SshOptions {
  readonly file: string;
  readonly ssh?: readonly string[];
  readonly podLogs?: readonly string[];
}

interface Context {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly version: string;
  localLogs(): readonly LogSource[];
}

/** A request that takes longer is listed in `errors.txt`. */
const requestTimeoutMs = 15_000;
const parallelRequests = 8;
const pageLength = 500;
const containerLogBytesMax = 2 ** 20;

/** `berth support-bundle`. A part that cannot be read is listed in the archive, because the cluster may be broken. */
export async function writeSupportBundle(context: Context, flags: BundleFlags): Promise<number> {
  const { client, localLogs, terminal, version } = context;
  if (existsSync(flags.file)) throw new Error(`${flags.file} already exists; choose another name with --file`);
  const hosts = (flags.ssh ?? []).map((destination) => new SshHost(destination, flags));
  const bundle = new Bundle(terminal);
  const { nodes, pods } = await addObjects(bundle, client);
  const knowsSecrets = bundle.files.has('objects/secrets.json');
  await addServers(bundle, client);
  await bundle.each(nodes, ({ metadata: { name } }) =>
    bundle.add(`metrics/nodes/${name}.txt`, async () =>
      withoutCredentials(await read(client, { path: `/api/v1/nodes/${name}/proxy/metrics`, accept: '*/*' })),
    ),
  );
  const addLog = ([name, source]: LogSource) =>
    bundle.add(`logs/${name}`, async () => bundle.redaction.text(await source()));
  // One at a time, because ssh may ask for a password.
  for (const source of [...localLogs(), ...hosts.flatMap(remoteLogs)]) await addLog(source);
  const wanted = pods.filter(({ metadata }) => flags.podLogs?.includes(metadata.namespace ?? ''));
  await bundle.each(
    wanted.flatMap((pod) => containerLogs(client, pod)),
    addLog,
  );
  bundle.files.set('version.txt', `${version}\n`);
  bundle.files.set('errors.txt', bundle.redaction.text(bundle.errors.join('')));
  const archive = pack();
  for (const [name, content] of bundle.files) archive.entry({ name: `berth-support/${name}`, mode: 0o600 }, content);
  archive.finalize();
  await writeFile(flags.file, gzipSync(await buffer(archive as AsyncIterable<Buffer>)), { flag: 'wx', mode: 0o600 });
  terminal.line(`${flags.file} contains ${bundle.files.size} files. Review it before you share it.`);
  if (bundle.errors.length > 0)
    terminal.error(`${bundle.errors.length} parts could not be read; errors.txt lists them`);
  if (!knowsSecrets) terminal.error('The Secrets could not be read, so logs and messages were not searched for them');
  return 0;
}

class Bundle {
  readonly files = new Map<string, string>();
  readonly errors: string[] = [];
  readonly redaction = new Redaction();
  readonly #terminal: Terminal;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  async attempt<T>(name: string, source: () => Promise<T>): Promise<T | undefined> {
    this.#terminal.status(`… reading ${name}`);
    try {
      return await source();
    } catch (error) {
      this.errors.push(`${name}: ${messageOf(error)}\n`);
      return undefined;
    }
  }

  async add(name: string, source: () => Promise<string>): Promise<void> {
    const content = await this.attempt(name, source);
    if (content !== undefined) this.files.set(name, content);
  }

  json(value: unknown): string {
    return `${JSON.stringify(this.redaction.messages(value), undefined, 2)}\n`;
  }

  async each<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
    const queue = items.values();
    const worker = async (): Promise<void> => {
      for (const item of queue) await work(item);
    };
    await Promise.all(Array.from({ length: parallelRequests }, worker));
  }
}

function read(client: ApiClient, request: ApiRequest): Promise<string> {
  return client.text({ ...request, signal: AbortSignal.timeout(requestTimeoutMs) });
}

/** Returns the nodes and pods, already redacted. */
async function addObjects(bundle: Bundle, client: ApiClient): Promise<{ nodes: Node[]; pods: Pod[] }> {
  const known = (await bundle.attempt('discovery', () => discover(client))) ?? [];
  // Discovery lists the preferred version of a resource first.
  const byName = Map.groupBy(known, ({ group, plural }) => (group === '' ? plural : `${plural}.${group}`));
  const lists = new Map<string, unknown[]>();
  await bundle.each([...byName], async ([name, [resource]]) => {
    if (resource?.verbs?.includes('list') !== true) return;
    const { group, kind } = resource;
    const isCustom = group.includes('.') && !group.endsWith('.k8s.io');
    await bundle.attempt(name, async () => {
      const objects: unknown[] = [];
      let next: string | undefined;
      do {
        const query = { limit: pageLength, continue: next };
        const page = JSON.parse(await read(client, { path: pathOf(resource, undefined), query }));
        for (const item of page.items ?? []) objects.push(bundle.redaction.object(item, { isCustom, kind }));
        next = page.metadata?.continue || undefined;
      } while (next !== undefined);
      lists.set(name, objects);
    });
  });
  for (const [name, objects] of lists) bundle.files.set(`objects/${name}.json`, bundle.json(objects));
  return { nodes: (lists.get('nodes') ?? []) as Node[], pods: (lists.get('pods') ?? []) as Pod[] };
}

async function addServers(bundle: Bundle, client: ApiClient): Promise<void> {
  await bundle.each(['health', 'servers', 'members', 'network'], (name) =>
    bundle.add(`cluster/${name}.json`, async () =>
      bundle.json(JSON.parse(await read(client, { path: `/berth/v1/${name}` }))),
    ),
  );
  const { items = [], servedBy } = JSON.parse(bundle.files.get('cluster/servers.json') ?? '{}') as {
    readonly items?: readonly ServerEntry[];
    readonly servedBy?: string;
  };
  await bundle.each(items, ({ name, ...server }) =>
    bundle.add(`metrics/servers/${name}.txt`, async () => {
      const request = { path: '/metrics', accept: '*/*' };
      // The user may reach the cluster only through the address in the kubeconfig.
      const text = await read(await client.atServer({ ...server, name }), request).catch((error: unknown) => {
        if (name !== servedBy) throw error;
        return read(client, request);
      });
      return withoutCredentials(text);
    }),
  );
}

function containerLogs(client: ApiClient, { metadata: { name, namespace }, spec }: Pod): readonly LogSource[] {
  const path = `/api/v1/namespaces/${namespace}/pods/${name}/log`;
  return [...(spec.initContainers ?? []), ...spec.containers].map(({ name: container }) => {
    const query = { container, tailLines: logLinesMax, limitBytes: containerLogBytesMax, timestamps: true };
    return [`pods/${namespace}/${name}/${container}.log`, () => read(client, { path, query, accept: '*/*' })];
  });
}
