import type { Deployment } from '@berth/api';
import { type LoadClient, strategicPatch } from '../kubernetes/load-client.ts';
import { inParallel, until } from '../kubernetes/waiting.ts';

export const replicas = 30;
const perNamespace = 10;
const perIngress = 5;

const namespaceOf = (at: number): string => `team-${Math.floor(at / perNamespace)}`;
const deploymentsOf = (at: number): string => `/apis/apps/v1/namespaces/${namespaceOf(at)}/deployments`;

/**
 * Deployments that each have a Service. Every fifth has an Ingress. In each namespace, a policy admits only the pods of
 * that namespace.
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
      const spec = { selector: { app: metadata.name }, ports: [{ port: 80, targetPort: 8080 }] };
      await client.send('POST', `/api/v1/namespaces/${namespaceOf(at)}/services`, { metadata, spec });
      if (at % perIngress !== 0) return;
      const backend = { service: { name: metadata.name, port: { number: 80 } } };
      const rule = {
        host: `${metadata.name}.example.com`,
        http: { paths: [{ path: '/', pathType: 'Prefix', backend }] },
      };
      await client.send('POST', `${network(at)}/ingresses`, { metadata, spec: { rules: [rule] } });
    });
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
