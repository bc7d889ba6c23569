import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { type JsonRequest, namedVolumes, type Pod, resources } from '@berth/api';
import { ApiFailure, noneIfForbidden } from '@berth/api/basics';
import { type ResourceInfo, resolveResource } from '@berth/client';
import { discover, pathOf } from '@berth/client/basics';
import { serviceLabel, stackLabel } from '@berth/compose';
import { resourceOf, selectorOf } from '@berth/stack';
import { decodeAccess } from '../client/access-value.ts';
import { ApiClient } from '../client/api-client.ts';
import { accessVariable, contextNames, findKubeconfig, loadKubeconfig } from '../client/kubeconfig.ts';
import { readMembers } from '../client/members.ts';
import { sourceKubeconfigs } from '../migrate/source-access.ts';

export interface ClusterSettings {
  readonly devKubeconfig: string;
  /** For all requests of one completion together. After this time, nothing is offered. */
  readonly timeoutMs?: number;
}

interface Metadata {
  readonly name: string;
  readonly labels?: Readonly<Record<string, string>>;
}

const completionTimeoutMs = 2_000;
const metadataOnly = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json';

/** Reads names from the kubeconfig, cluster and namespace that the flags of a line select. It connects on first use. */
export class ClusterNames implements Disposable {
  readonly #flags: ReadonlyMap<string, string>;
  readonly #devKubeconfig: string;
  readonly #signal: AbortSignal;
  #opened: ApiClient | undefined;

  constructor(flags: ReadonlyMap<string, string>, { devKubeconfig, timeoutMs = completionTimeoutMs }: ClusterSettings) {
    this.#flags = flags;
    this.#devKubeconfig = devKubeconfig;
    this.#signal = AbortSignal.timeout(timeoutMs);
  }

  contexts(): readonly string[] {
    return contextNames(this.#kubeconfig);
  }

  /** The contexts that `berth migrate check` can read. */
  sourceContexts(): readonly string[] {
    const paths = sourceKubeconfigs(this.#path('--from-kubeconfig'));
    return paths.filter((path) => existsSync(path)).flatMap(contextNames);
  }

  /** The resource types that can be listed. */
  async types(): Promise<readonly ResourceInfo[]> {
    const known = await discover({ json: (request) => this.#json(request) });
    return known.filter(({ verbs }) => verbs?.includes('list'));
  }

  async names(type: string): Promise<readonly string[]> {
    const items = await this.#list(resolveResource(await this.types(), type), this.#namespace);
    return items.map(({ name }) => name);
  }

  /** The claims, with the names that their Compose files give them. */
  async volumes(): Promise<readonly string[]> {
    const items = await this.#list(resourceOf(resources.persistentVolumeClaims), this.#namespace);
    const claims = items.map((metadata) => ({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata }) as const);
    return namedVolumes(claims, () => []).map(({ shownName }) => shownName);
  }

  /** The containers of `POD`, or of the pod template of `TYPE/NAME`. */
  async containers(target: string): Promise<readonly string[]> {
    const [name = '', type = 'pods'] = target.split('/').reverse();
    const path = pathOf(resolveResource(await this.types(), type), this.#namespace, name);
    const object = await this.#json<Pod & { readonly spec: { readonly template?: Pod } }>({ path });
    const { containers, initContainers = [] } = (object.spec.template ?? object).spec;
    return [...containers, ...initContainers].map((container) => container.name);
  }

  async members(): Promise<readonly string[]> {
    return (await readMembers(this.#client, this.#signal)).items.map(({ name }) => name);
  }

  stacks(): Promise<readonly string[]> {
    return this.#workloadLabels(stackLabel, stackLabel);
  }

  /** A team's stack is in the namespace of its context, or in that of the stack's name. */
  async services(stack: string): Promise<readonly string[]> {
    const find = (namespace?: string) =>
      this.#workloadLabels(selectorOf(stack), serviceLabel, namespace).catch(noneIfForbidden);
    const names = await find();
    return names.length > 0 || this.#flags.has('--namespace') ? names : await find(stack);
  }

  [Symbol.dispose](): void {
    this.#opened?.[Symbol.dispose]();
  }

  /** Searches where `berth stack ls` does. */
  async #workloadLabels(
    selector: string,
    label: string,
    first = this.#flags.get('--namespace'),
  ): Promise<readonly string[]> {
    const kinds = [resources.deployments, resources.daemonSets, resources.jobs, resources.cronJobs].map(resourceOf);
    const listIn = (namespace: string | undefined) =>
      Promise.all(kinds.map((kind) => this.#list(kind, namespace, selector)));
    const lists = await listIn(first).catch((error: unknown) => {
      if (!(error instanceof ApiFailure && error.code === 403)) throw error;
      return listIn(this.#namespace);
    });
    return lists.flat().flatMap(({ labels }) => labels?.[label] ?? []);
  }

  async #list(
    resource: ResourceInfo,
    namespace: string | undefined,
    labelSelector?: string,
  ): Promise<readonly Metadata[]> {
    const request = { path: pathOf(resource, namespace), accept: metadataOnly, query: { labelSelector } };
    const { items } = await this.#json<{ readonly items: readonly { readonly metadata: Metadata }[] }>(request);
    return items.map(({ metadata }) => metadata);
  }

  #json<T>(request: JsonRequest): Promise<T> {
    return this.#client.json<T>({ ...request, signal: this.#signal });
  }

  get #namespace(): string {
    return this.#flags.get('--namespace') ?? this.#client.namespace;
  }

  get #client(): ApiClient {
    const context = this.#flags.get('--context');
    const value = accessVariable({ kubeconfig: this.#flags.get('--kubeconfig'), context });
    this.#opened ??= new ApiClient(
      value === undefined ? loadKubeconfig(this.#kubeconfig, context) : decodeAccess(value),
    );
    return this.#opened;
  }

  get #kubeconfig(): string {
    return findKubeconfig(this.#path('--kubeconfig'), this.#devKubeconfig, this.#flags.get('--context'));
  }

  /** The shell has not expanded the line yet. */
  #path(flag: string): string | undefined {
    return this.#flags.get(flag)?.replace(/^(?:~|\$HOME)(?=\/)/, homedir);
  }
}
