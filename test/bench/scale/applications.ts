import type { DaemonSet, Deployment, Job, Service } from '@berth/api';
import { type LoadClient, strategicPatch } from '../kubernetes/load-client.ts';
import { inParallel, until } from '../kubernetes/waiting.ts';

export const replicas = 30;
const perNamespace = 10;
const perIngress = 5;
const loadBalancers = 5;
export const daemonSets = 2;
export const jobCompletions = 5;

const namespaceOf = (at: number): string => `team-${Math.floor(at / perNamespace)}`;
const deploymentsOf = (at: number): string => `/apis/apps/v1/namespaces/${namespaceOf(at)}/deployments`;

/**
 * Deployments that each have a Service. Every fifth has an Ingress, and the first five have a load balancer. In each
 * namespace, a policy admits only the pods of that namespace.
 */
export class Applications {
  readonly #client: LoadClient;
  readonly #count: number;
  readonly #deployments: ReadonlyMap<string, Deployment>;
  readonly #generations = new Map<string, number>();

  static async open(client: LoadClient, count: number): Promise<Applications> {
    return new Applications(client, count, await client.follow<Deployment>('/apis/apps/v1/deployments'));
  }

  private constructor(client: LoadClient, count: number, deployments: ReadonlyMap<string, Deployment>) {
    this.#client = client;
    this.#count = count;
    this.#deployments = deployments;
  }

  get availablePods(): number {
    return this.#deployments.values().reduce((sum, { status }) => sum + (status?.availableReplicas ?? 0), 0);
  }

  /** Creates everything except the Deployments. */
  async prepare(): Promise<void> {
    const client = this.#client;
    const network = (at: number) => `/apis/networking.k8s.io/v1/namespaces/${namespaceOf(at)}`;
    await inParallel(Math.ceil(this.#count / perNamespace), 8, async (team) => {
      await client.send('POST', '/api/v1/namespaces', { metadata: { name: namespaceOf(team * perNamespace) } });
      const spec = { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] };
      await client.send('POST', `${network(team * perNamespace)}/networkpolicies`, { metadata: { name: 'own' }, spec });
    });
    await inParallel(this.#count, 8, async (at) => {
      const metadata = { name: `app-${at}` };
      const [type, port] = at < loadBalancers ? ['LoadBalancer', 9_000 + at] : ['ClusterIP', 80];
      const spec = { type, selector: { app: metadata.name }, ports: [{ port, targetPort: 8080 }] };
      await client.send('POST', `/api/v1/namespaces/${namespaceOf(at)}/services`, { metadata, spec });
      if (at % perIngress !== 0) return;
      const backend = { service: { name: metadata.name, port: { number: port } } };
      const rule = {
        host: `${metadata.name}.example.com`,
        http: { paths: [{ path: '/', pathType: 'Prefix', backend }] },
      };
      await client.send('POST', `${network(at)}/ingresses`, { metadata, spec: { rules: [rule] } });
    });
    await inParallel(loadBalancers, 1, (at) =>
      until(async () => {
        const { status } = await client.get<Service>(`/api/v1/namespaces/${namespaceOf(at)}/services/app-${at}`);
        return (status?.loadBalancer?.ingress?.length ?? 0) > 0;
      }, 200),
    );
  }

  /** Creates the Deployments, with at most 20 of them in progress, and waits for their pods. */
  async create(): Promise<void> {
    await inParallel(this.#count, 20, async (at) => {
      const labels = { app: `app-${at}` };
      const resources = { requests: { cpu: '200m', memory: '256Mi' } };
      const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'app:1', resources }] } };
      const spec = { replicas, selector: { matchLabels: labels }, template };
      await this.#client.send('POST', deploymentsOf(at), { metadata: { name: labels.app }, spec });
      await this.#untilComplete(at);
    });
  }

  /** Creates the DaemonSets, and waits until each has a ready pod on this many nodes. */
  async createDaemonSets(nodes: number): Promise<void> {
    const path = '/apis/apps/v1/namespaces/default/daemonsets';
    await inParallel(daemonSets, daemonSets, async (at) => {
      const labels = { app: `daemon-${at}` };
      const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'daemon:1' }] } };
      const spec = { selector: { matchLabels: labels }, template };
      await this.#client.send('POST', path, { metadata: { name: labels.app }, spec });
      await until(
        async () => (await this.#client.get<DaemonSet>(`${path}/${labels.app}`)).status?.numberReady === nodes,
        500,
      );
    });
  }

  /** Runs this many Jobs to completion, at most 20 at a time. */
  async runJobs(count: number): Promise<void> {
    const jobs = await this.#client.follow<Job>('/apis/batch/v1/jobs');
    const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'job:1' }] } };
    const spec = { completions: jobCompletions, parallelism: jobCompletions, template };
    await inParallel(count, 20, async (at) => {
      const [name, namespace] = [`job-${at}`, namespaceOf((at * this.#count) / count)];
      await this.#client.send('POST', `/apis/batch/v1/namespaces/${namespace}/jobs`, { metadata: { name }, spec });
      await until(() => jobs.get(name)?.status?.completionTime !== undefined, 100);
    });
  }

  /** Gives a new image to this many Deployments at once, in different namespaces if possible. */
  async rollOut(count: number): Promise<void> {
    await inParallel(count, count, async (index) => {
      const at = Math.floor((index * this.#count) / count);
      const patch = { spec: { template: { spec: { containers: [{ name: 'main', image: 'app:2' }] } } } };
      await this.#client.send('PATCH', `${deploymentsOf(at)}/app-${at}`, patch, strategicPatch);
      await this.#untilComplete(at);
    });
  }

  #untilComplete(at: number): Promise<void> {
    const name = `app-${at}`;
    const generation = (this.#generations.get(name) ?? 0) + 1;
    this.#generations.set(name, generation);
    return until(() => {
      const { status = {} } = this.#deployments.get(name) ?? {};
      const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
      return status.observedGeneration === generation && counts.every((count) => count === replicas);
    }, 100);
  }
}
