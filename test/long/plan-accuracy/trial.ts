import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Deployment, Job, Pod, StatefulSet } from '@berth/api';
import { poll } from '@berth/testing';
import type { ApiClient } from '../../system/support/api-client.ts';
import type { Cluster } from '../../system/support/cluster.ts';
import { type CommandResult, run } from '../../system/support/command.ts';
import type { Kubectl } from '../../system/support/kubectl.ts';
import { isActive, isReady } from '../../system/support/pod-status.ts';
import { type Change, dataFile } from './change.ts';
import { Customer } from './customer.ts';

export interface TrialSetting {
  readonly cluster: Cluster;
  readonly api: ApiClient;
  readonly directory: string;
  /** The address of the node in `dc-1`. */
  readonly address: string;
}

/** A failure counts as harm when it outlasts this time, during which no pod of the namespace has changed its state. */
const patienceMs = 20_000;
const pollMs = 1000;
/** Consecutive good visits, so that each replica gets requests and the change has reached the nodes. */
const goodVisits = 3;

/** One change, in a namespace with its own copy of the application. */
export class Trial {
  readonly change: Change;
  readonly #setting: TrialSetting;
  readonly #namespace: string;
  readonly #kubectl: Kubectl;
  readonly #customer: Customer;
  readonly #trusted: string[] = [];
  readonly #variables = new Map<string, string>();

  constructor(setting: TrialSetting, change: Change, namespace: string) {
    this.change = change;
    this.#setting = setting;
    this.#namespace = namespace;
    this.#kubectl = setting.cluster.kubectl.in(namespace);
    this.#variables.set('NAMESPACE', namespace);
    const kind = change.stack === undefined ? 'shop' : 'stack';
    const site = { address: setting.address, host: `${namespace}.example.com`, trusted: this.#trusted, kind } as const;
    this.#customer = new Customer(site);
  }

  /** Deploys the application, and fails unless it works. */
  async deploy(): Promise<void> {
    if (this.change.stack === undefined) {
      for (const prefix of ['', 'RENEWED_']) await this.#issueCertificate(prefix);
      await this.#apply([dataFile('shop.yaml')]);
      if (this.change.before !== undefined) await this.#apply(this.change.before);
    } else await this.#deployStack(dataFile('wholesale.yaml'));
    await this.#rollout();
    const failure = (await this.#lastingFailure(() => this.#customer.placeFirstOrder())) ?? (await this.#visits());
    if (failure !== undefined) throw new Error(`the application does not work before the change: ${failure}`);
  }

  plan(): Promise<CommandResult> {
    const { apply, scale, stack } = this.change;
    const qualified = (object: string) => object.replace('/', `/${this.#namespace}/`);
    return this.#setting.cluster.attemptBerth([
      'plan',
      ...(apply === undefined ? [] : ['-n', this.#namespace, '-f', this.#file(apply)]),
      ...(this.change.delete ?? []).flatMap((object) => ['--delete', qualified(object)]),
      ...(scale === undefined ? [] : ['--scale', `${qualified(scale[0])}=${scale[1]}`]),
      ...(stack === undefined ? [] : ['--stack', this.#namespace, '-c', this.#file([stack])]),
    ]);
  }

  /** Makes the change, and returns the harm that shows at once or after all pods have been replaced. */
  async carryOut(): Promise<string | undefined> {
    const { apply, scale, stack } = this.change;
    if (apply !== undefined) await this.#apply(apply);
    for (const object of this.change.delete ?? []) await this.#kubectl.run('delete', object, '--wait=false');
    if (scale !== undefined) await this.#kubectl.run('scale', scale[0], `--replicas=${scale[1]}`);
    if (stack !== undefined) await this.#deployStack(stack);
    const now = await this.observe('at once');
    if (now !== undefined) return now;
    await this.#deletePods();
    return (await this.observe('with new pods')) ?? (stack === undefined ? this.#runReport() : undefined);
  }

  async observe(when: string): Promise<string | undefined> {
    await this.#rollout();
    const failure = await this.#visits();
    return failure === undefined ? undefined : `${when}: ${failure}`;
  }

  async remove(): Promise<void> {
    await this.#kubectl.run('delete', 'namespace', this.#namespace, '--ignore-not-found');
  }

  /** kubectl's own wait can miss the deletion of a pod that a StatefulSet recreates at once, and then does not end. */
  async #deletePods(): Promise<void> {
    const uids = async () => (await this.#list<Pod>('/api/v1', 'pods')).map(({ metadata }) => metadata.uid);
    const former = await uids();
    await this.#kubectl.run('delete', 'pods', '--all', '--wait=false');
    await poll({
      what: `the former pods of ${this.#namespace} are deleted`,
      withinMs: 120_000,
      pause: pollMs,
      attempt: uids,
      condition: (present) => !present.some((uid) => former.includes(uid)),
    });
  }

  /** A rollout that does not finish is no harm in itself: the requests decide. */
  async #rollout(): Promise<void> {
    await this.#lastingFailure(async () => {
      const workloads = [
        ...(await this.#list<Deployment>('/apis/apps/v1', 'deployments')),
        ...(await this.#list<StatefulSet>('/apis/apps/v1', 'statefulsets')),
      ];
      const current = workloads.every(
        ({ metadata, spec, status }) =>
          status?.observedGeneration === metadata.generation && (status?.updatedReplicas ?? 0) === spec?.replicas,
      );
      const pods = (await this.#list<Pod>('/api/v1', 'pods')).filter((pod) => pod.spec.restartPolicy === 'Always');
      const desired = workloads.reduce((sum, { spec }) => sum + (spec?.replicas ?? 0), 0);
      if (!current || pods.length !== desired || !pods.every((pod) => isActive(pod) && isReady(pod)))
        throw new Error('the rollout is not complete');
    });
  }

  #visits(): Promise<string | undefined> {
    this.#customer.startNewOrder();
    return this.#lastingFailure(async () => {
      for (let visit = 0; visit < goodVisits; visit++) await this.#customer.visit();
    });
  }

  async #runReport(): Promise<string | undefined> {
    await this.#kubectl.run('create', 'job', 'tonight', '--from', 'cronjob/report');
    return this.#lastingFailure(async () => {
      const jobs = await this.#list<Job>('/apis/batch/v1', 'jobs');
      if (!jobs.some(({ metadata, status }) => metadata.name === 'tonight' && status?.succeeded === 1))
        throw new Error('at the next run of the CronJob: its Job does not succeed');
    });
  }

  /** Repeats the attempt until it succeeds. The patience restarts with each new pod state, so a busy machine is no harm. */
  async #lastingFailure(attempt: () => Promise<void>): Promise<string | undefined> {
    const seen = new Set<string>();
    let deadline = performance.now() + patienceMs;
    return poll({
      what: `${this.#namespace} works, or its pods stay as they are`,
      withinMs: 300_000,
      pause: pollMs,
      attempt: async () => {
        const failure = await attempt().catch((error: Error) => error.message);
        if (failure === undefined) return undefined;
        const known = seen.size;
        for (const pod of await this.#list<Pod>('/api/v1', 'pods'))
          seen.add([pod.metadata.uid, pod.status?.phase, pod.status?.podIP, isActive(pod), isReady(pod)].join());
        if (seen.size > known) deadline = performance.now() + patienceMs;
        return failure;
      },
      condition: (failure) => failure === undefined || performance.now() > deadline,
    });
  }

  async #list<T>(group: string, resource: string): Promise<readonly T[]> {
    const path = `${group}/namespaces/${this.#namespace}/${resource}`;
    const { body } = await this.#setting.api.send<{ items: T[] }>(path, {});
    return body.items;
  }

  async #issueCertificate(prefix: string): Promise<void> {
    const path = join(this.#setting.directory, `${prefix}${this.#namespace}`);
    const host = `${this.#namespace}.example.com`;
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /O=${prefix}shop/CN=${host} -addext subjectAltName=DNS:${host},DNS:www.${host}`;
    await run('openssl', [...request.split(' '), '-keyout', `${path}.key`, '-out', `${path}.crt`]);
    this.#trusted.push(readFileSync(`${path}.crt`, 'utf8'));
    this.#variables.set(`${prefix}CERTIFICATE`, readFileSync(`${path}.crt`, 'base64'));
    this.#variables.set(`${prefix}KEY`, readFileSync(`${path}.key`, 'base64'));
  }

  #apply(manifests: readonly string[]): Promise<string> {
    return this.#kubectl.run('apply', '-f', this.#file(manifests));
  }

  #deployStack(compose: string): Promise<string> {
    return this.#setting.cluster.berth('stack', 'deploy', this.#namespace, '-c', this.#file([compose]), '--no-wait');
  }

  #file(documents: readonly string[]): string {
    const path = join(this.#setting.directory, `${this.#namespace}.yaml`);
    const text = documents.join('---\n').replace(/\$\{(\w+)\}/g, (all, name) => this.#variables.get(name) ?? all);
    writeFileSync(path, text);
    return path;
  }
}
