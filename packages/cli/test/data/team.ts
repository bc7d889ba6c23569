import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ComparedObject } from '@berth/api/backup';
import type { HealthResponse, ProblemCode } from '@berth/api/health';
import { findObject } from '@berth/client';
import { eventually } from '@berth/testing';
import { expect } from 'vitest';
import { type CommandOptions, type DataCluster, imageOf, rowsIn } from './data-cluster.ts';

export interface WorkloadOptions {
  readonly kind?: string;
  readonly name?: string;
  readonly claims?: readonly string[];
  readonly annotations?: object;
  readonly spec?: object;
  readonly pod?: object;
}

export function workload(image: string, options: WorkloadOptions = {}): object {
  const { annotations, claims = ['data'], kind = 'Deployment', name = 'app', pod, spec } = options;
  const volumes = claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
  const isJob = kind.endsWith('Job');
  const podSpec = { containers: [{ name: 'c', image }], volumes, restartPolicy: isJob ? 'Never' : 'Always', ...pod };
  const template = { metadata: { labels: { name } }, spec: podSpec };
  const own = isJob ? { template } : { template, selector: { matchLabels: { name } } };
  return {
    apiVersion: isJob ? 'batch/v1' : 'apps/v1',
    kind,
    metadata: { name, annotations },
    spec: { ...(kind === 'CronJob' ? { schedule: '@yearly', jobTemplate: { spec: own } } : own), ...spec },
  };
}

export function claim(name = 'data', storage = '1Mi', fields: object = {}): object {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } }, ...fields };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec };
}

/** The first quoted command in a message that begins with these words. */
export function commandIn(message: string, start: string): string {
  const pattern = new RegExp(`(?<=["\`])${start}[^"\`]*`);
  expect(message).toMatch(pattern);
  return pattern.exec(message)?.[0] ?? '';
}

let teams = 0;

/** A namespace, and a user with the role `edit` in it. */
export class Team {
  readonly cluster: DataCluster;
  readonly name: string = `team-${++teams}`;
  readonly core: string = `/api/v1/namespaces/${this.name}`;
  readonly apps: string = `/apis/apps/v1/namespaces/${this.name}`;
  readonly claimPath: string = `${this.core}/persistentvolumeclaims/data`;
  kubeconfig = '';

  private constructor(cluster: DataCluster) {
    this.cluster = cluster;
  }

  static async create(cluster: DataCluster): Promise<Team> {
    const team = new Team(cluster);
    const { core, name } = team;
    const { client, dataDir, file, server } = cluster.fixture;
    const post = (path: string, body: object) =>
      client.json<{ status: { token: string } }>({ method: 'POST', path, body });
    await post('/api/v1/namespaces', { metadata: { name } });
    await post(`/apis/rbac.authorization.k8s.io/v1/namespaces/${name}/rolebindings`, {
      metadata: { name: 'edit' },
      roleRef: { kind: 'ClusterRole', name: 'edit' },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: name }],
    });
    const { status } = await eventually(() => post(`${core}/serviceaccounts/default/token`, { spec: {} }));
    const ca = await readFile(join(dataDir, 'pki/ca.crt'), 'base64');
    const config = {
      'current-context': name,
      contexts: [{ name, context: { cluster: name, user: name, namespace: name } }],
      clusters: [{ name, cluster: { server: server.url, 'certificate-authority-data': ca } }],
      users: [{ name, user: { token: status.token } }],
    };
    team.kubeconfig = await file(`${name}.kubeconfig`, JSON.stringify(config));
    await cluster.prepareRepository(name);
    return team;
  }

  run(line: string, options?: CommandOptions): Promise<string> {
    return this.cluster.run(line, { kubeconfig: this.kubeconfig, ...options });
  }

  succeed(line: string): Promise<string> {
    return this.cluster.succeed(line, { kubeconfig: this.kubeconfig });
  }

  async apply(...objects: readonly object[]): Promise<void> {
    const text = objects.map((each) => JSON.stringify(each)).join('\n---\n');
    await this.succeed(`berth apply -f ${await this.cluster.fixture.file(`${this.name}.yaml`, text)}`);
  }

  read<T = ComparedObject>(path: string): Promise<T> {
    return this.cluster.fixture.client.json({ path });
  }

  async patch(path: string, body: object): Promise<void> {
    await this.cluster.fixture.client.json({
      method: 'PATCH',
      path,
      contentType: 'application/merge-patch+json',
      body,
    });
  }

  /** The directory of the first volume that a running pod has mounted. */
  directory(): string {
    return this.cluster.running(this.name).flatMap(({ paths }) => paths)[0] ?? this.cluster.path('none');
  }

  write(rows: string): Promise<void> {
    return writeFile(join(this.directory(), 'rows'), rows);
  }

  /** The images that run, and the data that they see: `app:1 db:1 on precious`. */
  state(): string {
    const images = new Set(this.cluster.running(this.name).map(({ pod }) => imageOf(pod)));
    return `${[...images].toSorted().join(' ')} on ${rowsIn(this.directory()) || 'nothing'}`;
  }

  until(state: string): Promise<void> {
    return eventually(async () => expect(this.state()).toBe(state));
  }

  untilGone(path: string): Promise<void> {
    return eventually(async () => expect(await findObject(this.cluster.fixture.client, path)).toBeUndefined());
  }

  async backUp(name = 'good'): Promise<void> {
    await this.succeed(`berth backup create ${name} -n ${this.name}`);
  }

  /** The messages and actions of the problems with this code, as `berth status` gives them to the team. */
  async problems(code: ProblemCode): Promise<string> {
    const output = await this.run('berth status -o json');
    const { problems } = JSON.parse(output.replace(/exit \d+$/, '')) as HealthResponse;
    const found = problems.filter((each) => each.code === code);
    return found.map(({ action, message, severity }) => `${severity} ${message}\n${action}`).join('\n');
  }

  problem(code: ProblemCode): Promise<string> {
    return eventually(async () => (await this.problems(code)) || expect.fail(`no problem ${code}`), 200);
  }
}
