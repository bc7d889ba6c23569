import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import type { ApiObject, Node, PolicyRule } from '@berth/api';
import { patchForRestore } from '@berth/client';
import { eventually, freePorts, until } from '@berth/testing';
import { startPebble } from '../../../../test/support/control-plane/pebble.ts';
import type { AgentIdentity } from '../../../../test/support/control-plane/scripted-agent.ts';
import { issueIdentity } from '../../../../test/support/control-plane/team-cluster.ts';
import { joinCluster } from '../../../control-plane/src/join/join-client.ts';
import { setTarget } from '../../src/backup/targets.ts';
import { ApiClient } from '../../src/client/api-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { createToken } from '../../src/client/token.ts';
import { BackupNodes } from '../backup-fixture.ts';
import { useCheapKeys } from '../cheap-restic-keys.ts';
import { recordingTerminal } from '../cluster-fixture.ts';
import { EmbeddedServers } from '../embedded-servers.ts';
import { ObservingNode } from './observing-node.ts';
import { first, object, poolAddress, second, type TeamObject } from './team-objects.ts';

interface ServedKind {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
}

const rootOf = (apiVersion: string): string => (apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`);

/** A real server with a disk, an ACME authority and a backup target. Two teams have the role `edit`. */
export class SharedCluster implements AsyncDisposable {
  readonly volumes: BackupNodes;
  admin!: ApiClient;
  node!: ObservingNode;
  readonly #parts = new AsyncDisposableStack();
  readonly #servers: EmbeddedServers;
  readonly #kinds: ServedKind[] = [];
  readonly #teams = new Map<string, ApiClient>();
  #identity: AgentIdentity | undefined;

  private constructor(servers: EmbeddedServers) {
    this.#servers = this.#parts.use(servers);
    this.volumes = this.#parts.use(new BackupNodes(join(servers.directory, 'nodes')));
  }

  static async open({
    hasBackups,
    resolver,
  }: {
    readonly hasBackups: boolean;
    readonly resolver?: string;
  }): Promise<SharedCluster> {
    await using starting = new AsyncDisposableStack();
    const cluster = starting.use(new SharedCluster(await EmbeddedServers.open()));
    await cluster.#start();
    await cluster.#discover();
    await Promise.all([
      cluster.#addAuthority(resolver),
      hasBackups && cluster.#addTarget(),
      cluster.#addTeam(first),
      cluster.#addTeam(second),
    ]);
    await cluster.put(
      'kube-system',
      object('ConfigMap', 'berth-address-pools', { data: { lan: `addresses: [${poolAddress}]` } }),
    );
    for (const kind of ['IngressClass', 'GatewayClass', 'StorageClass'])
      await until(async () => (await cluster.list(kind)).length > 0);
    starting.move();
    return cluster;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  async restart(): Promise<void> {
    await this.#servers.stop('s1');
    this.node[Symbol.dispose]();
    await this.#start();
  }

  /** The team's client, or the administrator's for another namespace. */
  clientOf(namespace: string): ApiClient {
    return this.#teams.get(namespace) ?? this.admin;
  }

  pathOf(kind: string, namespace?: string): string {
    const { apiVersion, name } = this.#kindOf(kind);
    return `${rootOf(apiVersion)}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${name}`;
  }

  async list<T = ApiObject>(kind: string, namespace?: string): Promise<readonly T[]> {
    return (await this.admin.json<{ readonly items: readonly T[] }>({ path: this.pathOf(kind, namespace) })).items;
  }

  /** Creates or changes an object as the namespace's team. */
  async put(namespace: string, content: TeamObject, query: { readonly dryRun?: string } = {}): Promise<void> {
    const [client, path] = [this.clientOf(namespace), this.pathOf(content.kind, namespace)];
    const body = { apiVersion: this.#kindOf(content.kind).apiVersion, ...content };
    await client.json({ method: 'POST', path, body, query }).catch((error) => {
      if (error.code !== 409) throw error;
      return patchForRestore(client, `${path}/${content.metadata.name}`, body);
    });
  }

  /** Reports the team's pod `web` as ready. */
  async runPod(namespace: string): Promise<void> {
    const { spec } = await this.admin.json<Node>({ path: '/api/v1/nodes/n1' });
    const podIP = spec.podCIDR?.replace(/0\/\d+$/, namespace === first ? '2' : '3');
    const status = {
      phase: 'Running',
      podIP,
      podIPs: [{ ip: podIP }],
      conditions: [{ type: 'Ready', status: 'True' }],
    };
    await patchForRestore(this.admin, `${this.pathOf('Pod', namespace)}/web/status`, { status });
  }

  /** From the server's discovery and its role `edit`. */
  async editableKinds(): Promise<ReadonlySet<string>> {
    const { rules } = await this.admin.json<{ readonly rules: readonly PolicyRule[] }>({
      path: `${this.pathOf('ClusterRole')}/edit`,
    });
    const writing = rules.filter(({ verbs }) =>
      verbs.some((verb) => ['create', 'update', 'patch', '*'].includes(verb)),
    );
    const isEditable = ({ apiVersion, name }: ServedKind): boolean =>
      writing.some(
        ({ apiGroups, resources }) =>
          apiGroups?.includes(apiVersion.replace(/\/?[^/]*$/, '')) && resources?.includes(name),
      );
    return new Set(this.#kinds.filter(isEditable).map(({ kind }) => kind));
  }

  #kindOf(kind: string): ServedKind {
    const found = this.#kinds.find((each) => each.kind === kind);
    if (found === undefined) throw new Error(`the server has no kind ${kind}`);
    return found;
  }

  async #start(): Promise<void> {
    const server = await this.volumes.startServer(this.#servers, 's1');
    this.admin = this.#parts.use(this.#servers.client('s1'));
    const { token } = await createToken(this.admin, { role: 'agent' });
    this.#identity ??= await joinCluster({ url: server.url, token, name: 'n1' });
    this.node = this.#parts.use(new ObservingNode(this.#servers.gatewayAddress('s1'), this.#identity));
    await eventually(() => this.admin.json({ path: '/api/v1/nodes/n1' }));
  }

  async #discover(): Promise<void> {
    const { groups } = await this.admin.json<{ groups: { versions: { groupVersion: string }[] }[] }>({ path: '/apis' });
    for (const apiVersion of ['v1', ...groups.flatMap(({ versions }) => versions.map((each) => each.groupVersion))]) {
      const { resources } = await this.admin.json<{ resources: ServedKind[] }>({ path: rootOf(apiVersion) });
      for (const { kind, name } of resources) if (!name.includes('/')) this.#kinds.push({ apiVersion, kind, name });
    }
  }

  async #addTeam(name: string): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
    await this.admin.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name, labels } } });
    await this.put(
      name,
      object('RoleBinding', 'team', {
        roleRef: { kind: 'ClusterRole', name: 'edit' },
        subjects: [{ kind: 'User', name }],
      }),
    );
    const directory = this.#servers.dataDir('s1');
    const { certificate, privateKey } = await issueIdentity(directory, name, 'teams');
    const access = loadKubeconfig(join(directory, 'admin.kubeconfig'));
    const client = this.#parts.use(new ApiClient({ ...access, clientCertificate: certificate, clientKey: privateKey }));
    this.#teams.set(name, client);
    await eventually(() => client.json({ path: `${this.pathOf('ServiceAccount', name)}/default` }));
  }

  /** The authority's requests find every token that the node has, whichever frontend it is meant for. */
  async #addAuthority(resolver: string | undefined): Promise<void> {
    const [port = 0] = await freePorts(1);
    const tokens = createServer(({ url = '' }, response) => {
      const entry = this.node.proxy.values().find((each) => each.kind === 'challenge' && url.endsWith(each.token));
      response.end(entry?.kind === 'challenge' ? entry.keyAuthorization : '');
    });
    await once(this.#parts.use(tokens.listen(port, '127.0.0.1')), 'listening');
    const { ca, directory } = this.#parts.use(await startPebble(port, { resolver }));
    await this.put('kube-system', object('ConfigMap', 'berth-acme', { data: { ca, directory, acceptTerms: 'true' } }));
  }

  async #addTarget(): Promise<void> {
    const [target, passwordFile] = [join(this.#servers.directory, 'target'), join(this.#servers.directory, 'password')];
    await mkdir(target);
    await writeFile(passwordFile, 'right\n');
    await setTarget(this.admin, recordingTerminal(), target, { name: 'default', passwordFile });
    await useCheapKeys(join(target, 'cluster'), ['right']);
  }
}
