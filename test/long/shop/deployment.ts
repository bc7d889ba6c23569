import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import type { Cluster } from '../../system/support/cluster.ts';
import { attempt, type CommandResult, root, run } from '../../system/support/command.ts';
import type { Kubectl } from '../../system/support/kubectl.ts';
import { problemsBesideBackups } from '../../system/support/status-problems.ts';
import { until } from '../../system/support/waiting.ts';
import { shopDirectory, shopImages } from './images.ts';

export const shopHost = 'shop.example.com';
export const reportsHost = 'reports.example.com';

/** A member of the database, as Patroni reports it. */
export interface Member {
  readonly name: string;
  /** Missing until Patroni runs in the member's pod. */
  readonly host: string | undefined;
  readonly role: string;
  readonly state: string;
}

/** examples/shop on a local cluster, used by the `admin` user of its namespace. It follows the example's README. */
export class Shop implements Disposable {
  readonly kubectl: Kubectl;
  readonly #cluster: Cluster;
  /** The keys, passwords and backups, which disposing removes. */
  readonly #directory = mkdtempSync(join(tmpdir(), 'berth-shop-'));

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.kubectl = cluster.kubectl.with({ kubeconfig: this.#file('kubeconfig') }).in('shop');
  }

  /** The certificate of both hosts, which clients have to trust. */
  get certificate(): string {
    return readFileSync(this.#file('tls.crt'), 'utf8');
  }

  /** The steps of the cluster's administrator. */
  async prepareCluster(): Promise<void> {
    mkdirSync(this.#file('backups'), { recursive: true });
    await this.#cluster.kubectl.run('apply', '-f', join(shopDirectory, 'cluster-admin.yaml'));
    const kubeconfig = await this.#cluster.berth('user', 'add', 'jane', '--group', 'shop-admins');
    writeFileSync(this.#file('kubeconfig'), kubeconfig, { mode: 0o600 });
    writeFileSync(this.#file('password'), newPassword(), { mode: 0o600 });
    await this.#cluster.berth(
      'backup',
      'target',
      'set',
      this.#file('backups'),
      '--password-file',
      this.#file('password'),
    );
  }

  /** The administrator's optional step: these nodes answer for the zone of the shop's hosts. */
  async servePublicDns(nodes: readonly string[]): Promise<void> {
    await this.#cluster.kubectl.run('label', 'node', ...nodes, 'berth.dev/public-dns=true');
    await this.#cluster.berth('network', 'dns', 'example.com');
  }

  /** Needs the images of `buildShopImages`. Returns when the database accepts commits. */
  async deploy(): Promise<void> {
    await this.berth('image', 'load', ...shopImages);
    const passwords = ['postgres', 'replicator', 'patroni', 'shop'].map(
      (key) => `--from-literal=${key}=${newPassword()}`,
    );
    await this.kubectl.run('create', 'secret', 'generic', 'db', ...passwords);
    const [key, certificate] = [this.#file('tls.key'), this.#file('tls.crt')];
    await run('openssl', [
      ...['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '90', '-keyout', key, '-out', certificate],
      ...['-subj', `/CN=${shopHost}`, '-addext', `subjectAltName=DNS:${shopHost},DNS:${reportsHost}`],
    ]);
    await this.kubectl.run('create', 'secret', 'tls', 'shop-tls', '--cert', certificate, '--key', key);
    await this.berth('apply', '-k', join(shopDirectory, 'manifests'), '--wait', '--timeout', '4m');
    await this.untilReplicated();
  }

  /** The administrator's steps that replace the namespace with a backup. */
  async restore(backup: string): Promise<void> {
    await this.#cluster.kubectl.run('delete', 'namespace', 'shop');
    await this.#cluster.kubectl.run('apply', '-f', join(shopDirectory, 'cluster-admin.yaml'));
    await this.#cluster.berth('backup', 'restore', backup, '-n', 'shop', '--yes');
    await this.kubectl.run('patch', 'backupschedule', 'nightly', '--type', 'merge', '-p', '{"spec":{"suspend":false}}');
    await this.#untilMembers(
      'the database has a running primary and two other members that have registered',
      (members) =>
        members.filter(({ host }) => host).length === 3 &&
        members.some(({ role, state }) => role === 'Leader' && state === 'running'),
    );
    const reinit = ['patronictl', 'reinit', 'db', 'db-0', 'db-1', 'db-2', '--force', '--wait'];
    await this.kubectl.run('exec', 'db-0', '--', ...reinit);
  }

  problems(): Promise<readonly string[]> {
    return problemsBesideBackups({ attemptBerth: (args) => this.attemptBerth(...args) }, '-n', 'shop');
  }

  attemptBerth(...args: readonly string[]): Promise<CommandResult> {
    return attempt(join(root, 'berth'), args, this.#commandOptions());
  }

  berth(...args: readonly string[]): Promise<string> {
    return run(join(root, 'berth'), args, this.#commandOptions());
  }

  /** Waits until the database has a primary, a synchronous replica and another replica, and returns them. */
  untilReplicated(): Promise<readonly Member[]> {
    return this.#untilMembers(
      'the database has three running members, one of them a synchronous replica',
      (members) =>
        members.filter(({ state }) => state === 'running').length === 3 &&
        members.some(({ role }) => role === 'Sync Standby'),
    );
  }

  #untilMembers(what: string, condition: (members: readonly Member[]) => boolean): Promise<readonly Member[]> {
    return until({
      what,
      condition,
      withinMs: 180_000,
      poll: async () => {
        const { metadata } = await this.primary();
        const list = await this.kubectl.run('exec', `${metadata.name}`, '--', 'patronictl', 'list', '--format', 'json');
        const rows = JSON.parse(list) as readonly Record<'Host' | 'Member' | 'Role' | 'State', string>[];
        return rows.map((row) => ({ name: row.Member, host: row.Host, role: row.Role, state: row.State }));
      },
    });
  }

  /** The pod that holds Patroni's leader lock. A lost primary keeps its label, so the label cannot tell. */
  async primary(): Promise<Pod> {
    const name = await this.kubectl.run(
      'get',
      'configmap',
      'db-leader',
      '-o',
      'jsonpath={.metadata.annotations.leader}',
    );
    return this.kubectl.json<Pod>('get', 'pod', name);
  }

  /** The keys and IDs of the orders in a member's database. */
  async storedOrders(member: string): Promise<readonly (readonly [key: string, id: number])[]> {
    const psql = ['psql', '-U', 'postgres', '-d', 'shop', '-Atc', 'select key, id from orders'];
    const rows = await this.kubectl.run('exec', member, '--', ...psql);
    return [...rows.matchAll(/^(.+)\|(\d+)$/gm)].map(([, key = '', id]) => [key, Number(id)]);
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }

  #commandOptions() {
    return { env: { ...this.#cluster.environment, KUBECONFIG: this.#file('kubeconfig') }, timeoutMs: 360_000 };
  }
}

function newPassword(): string {
  return randomBytes(16).toString('hex');
}
