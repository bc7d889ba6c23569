// A shop with PostgreSQL and uploads, on a local cluster, for the tests of its copies.
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { EndpointSlice } from '@berth/api';
import { afterAll, expect } from 'vitest';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, root } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { buildProgramsImage, programsImage as image, removeProgramsImage } from '../rehearsals/shop-images.ts';

export interface ShopChange {
  readonly version?: string;
  readonly migration?: string;
  readonly host?: string;
  /** Further named volumes. */
  readonly volumes?: readonly string[];
  /** Replaces keys of services. */
  readonly services?: Readonly<Record<string, object>>;
}

/** `$` is doubled, so that Compose leaves it alone. */
export const script = (body: string): readonly string[] => ['sh', '-ec', body.replaceAll('$', '$$$$')];

export const database = `[ -e $PGDATA ] || { initdb -A trust --no-sync >/dev/null; echo 'host all all all trust' >>$PGDATA/pg_hba.conf; }
exec postgres -c listen_addresses='*' -c jit=off -k /tmp`;

const site = `trap 'exit 0' TERM
mkdir -p /tmp/www/cgi-bin; cd /tmp/www; echo "<h1>shop $VERSION at $SITE_URL</h1>" >index.html
printf '#!/bin/sh\\necho; psql -Atc "select min(email) from customers"' >cgi-bin/customer
chmod +x cgi-bin/customer; httpd -f -p 8080 &
wait $!`;

const schema = `create table if not exists customers as select n as id, 'user' || n || '@example.com' as email from generate_series(1, 1000) n;
create table if not exists orders as select n as id from generate_series(1, 5000) n`;

function shopFile({
  host = 'shop.test',
  migration = schema,
  services: changed = {},
  version = '1',
  volumes = [],
}: ShopChange): object {
  const client = { image, environment: { PGHOST: 'db', PGUSER: 'postgres' } };
  const migrated = { migrate: { condition: 'service_completed_successfully' } };
  const services: Readonly<Record<string, object>> = {
    db: {
      ...{ image, command: script(database), user: '999', restart: 'always', environment: { PGHOST: '/tmp' } },
      ...{ volumes: ['data:/var/lib/postgresql'], stop_signal: 'SIGINT' },
      healthcheck: { test: ['CMD-SHELL', 'pg_isready'], interval: '1s', start_period: '60s' },
    },
    migrate: {
      ...client,
      command: ['psql', '-v', 'ON_ERROR_STOP=1', '-qc', migration],
      depends_on: { db: { condition: 'service_healthy' } },
    },
    web: {
      ...{ image, command: script(site), restart: 'always', depends_on: migrated, volumes: ['./uploads:/uploads'] },
      environment: { ...client.environment, VERSION: version, SITE_URL: `\${BERTH_PREVIEW_URL:-http://${host}}` },
      'x-berth-host': { host, port: 8080, https: false },
    },
    anonymize: {
      ...{ ...client, profiles: ['copy'], depends_on: migrated, 'x-berth-copy': { run: 'prepare' } },
      command: ['psql', '-v', 'ON_ERROR_STOP=1', '-qc', "update customers set email = 'hidden' || id"],
    },
  };
  const merged = Object.entries(services).map(([name, keys]) => [name, { ...keys, ...changed[name] }]);
  const named = Object.fromEntries(['data', ...volumes].map((name) => [name, {}]));
  return { services: { ...changed, ...Object.fromEntries(merged) }, volumes: named };
}

export interface ShopSuite {
  readonly cluster: ReturnType<typeof suiteWithCluster>;
  readonly directory: string;
  berth(...args: readonly string[]): Promise<string>;
  succeed(...args: readonly string[]): Promise<string>;
  project(change?: ShopChange, stack?: string): Promise<readonly string[]>;
  deploy(change?: ShopChange, ...flags: readonly string[]): Promise<string>;
  sql(statement: string, ...flags: readonly string[]): Promise<string>;
  get(host: string, path?: string): Promise<string>;
  proxyOf(port: number): Promise<{ readonly host: string; readonly port: number }>;
  volumes(): Promise<readonly string[]>;
  untilNoCopy(own: readonly string[]): Promise<void>;
}

export async function shopSuite(nodes: number, ...clusterFlags: readonly string[]): Promise<ShopSuite> {
  const directory = await mkdtemp(join(tmpdir(), 'berth-copies-'));
  const cluster = suiteWithCluster(async (each) => {
    await buildProgramsImage();
    await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', String(nodes), '--port', '0', ...clusterFlags);
  });
  afterAll(
    async () => void (await Promise.all([rm(directory, { recursive: true, force: true }), removeProgramsImage()])),
  );

  /** The output has both streams, and ends with the exit code. */
  async function berth(...args: readonly string[]): Promise<string> {
    const merged = ['-c', 'exec "$0" "$@" 2>&1', join(root, 'berth'), ...args];
    const { code, stdout } = await attempt('sh', merged, { env: cluster.environment, timeoutMs: 400_000 });
    return `${stdout}exit ${code}`;
  }
  async function succeed(...args: readonly string[]): Promise<string> {
    const output = await berth(...args);
    expect(output, output).toMatch(/exit 0$/);
    return output.replace(/\n?exit 0$/, '');
  }
  /** Writes the project of a stack, and returns the flags that name it. */
  async function project(change: ShopChange = {}, stack = 'shop'): Promise<readonly string[]> {
    await mkdir(join(directory, stack, 'uploads'), { recursive: true });
    await writeFile(join(directory, stack, 'compose.yaml'), JSON.stringify(shopFile(change)));
    return ['-c', join(directory, stack, 'compose.yaml')];
  }
  /** The address and the port at which a proxy listens for a port of the nodes. */
  async function proxyOf(port: number): Promise<{ readonly host: string; readonly port: number }> {
    const { items } = JSON.parse(await cluster.kubectl.run('get', 'endpointslices', '-n', 'kube-system', '-o', 'json'));
    const slice = (items as readonly EndpointSlice[]).findLast(({ metadata }) => metadata.name?.endsWith(`-${port}`));
    return { host: slice?.endpoints?.[0]?.addresses[0] ?? '', port: slice?.ports?.[0]?.port ?? 0 };
  }
  const volumes = async (): Promise<readonly string[]> => {
    const lists = Array.from({ length: nodes }, (_, at) =>
      readdir(join(cluster.directory, `data/node-${at + 1}/volumes`)).catch(() => []),
    );
    return (await Promise.all(lists))
      .flat()
      .filter((name) => /^(?:pvc|\.snapshot|\.restore)-/.test(name))
      .sort();
  };
  return {
    ...{ berth, cluster, directory, project, proxyOf, succeed, volumes },
    deploy: async (change?: ShopChange, ...flags: readonly string[]) =>
      await succeed('stack', 'deploy', 'shop', ...(await project(change)), '--yes', ...flags),
    sql: (statement: string, ...flags: readonly string[]) =>
      succeed('stack', 'exec', ...flags, 'shop', 'db', 'psql', '-Atqc', statement),
    async get(host: string, path = '/'): Promise<string> {
      const [response] = await once(
        request({ ...(await proxyOf(80)), path, headers: { host }, agent: false }).end(),
        'response',
      );
      return `${response.statusCode} ${(await text(response)).trim()}`;
    },
    /** `own` are the directories that the nodes had without a copy. */
    async untilNoCopy(own: readonly string[]): Promise<void> {
      await until({
        what: 'the copies have left nothing',
        withinMs: 120_000,
        poll: async () => [
          (await cluster.kubectl.run('get', 'namespaces', '-o', 'name')).match(/copy-\w+/g),
          await volumes(),
        ],
        condition: (found) => JSON.stringify(found) === JSON.stringify([null, own]),
      });
    },
  };
}
