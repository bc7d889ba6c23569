import type { ApiObject, Secret } from '@berth/api';
import { kindRole, type MigrationInput, migrationGroups, type Note, type PlacedObject } from '@berth/fork';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';

interface ListedKind {
  readonly apiVersion: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: boolean;
}

interface Page {
  readonly items: readonly ApiObject[] | null;
  readonly metadata?: { readonly continue?: string };
}

const requestTimeoutMs = 60_000;
const pageSize = 500;

/** Reads another cluster with GET requests. Of its Secrets, it reads only those that routes name. */
export class SourceCluster {
  readonly notChecked: Note[] = [];
  hasAllServices: boolean;
  readonly #client: ApiClient;
  readonly #place: string;
  readonly #namespace: string | undefined;

  constructor(client: ApiClient, context: string, namespace: string | undefined) {
    this.#client = client;
    this.#place = `context ${context}`;
    this.#namespace = namespace;
    this.hasAllServices = namespace === undefined;
  }

  async objects(): Promise<readonly PlacedObject[]> {
    const objects: ApiObject[][] = [];
    for (const kind of await this.#kinds()) {
      const items = await this.#unlessRefused(`the objects of ${kind.plural} in ${kind.apiVersion}`, () =>
        this.#list(kind),
      );
      if (items === undefined && kind.kind === 'Service') this.hasAllServices = false;
      objects.push(items ?? []);
    }
    // The oldest object gets a contested host or path.
    const ageOf = ({ metadata }: ApiObject): string => metadata.creationTimestamp ?? '';
    const ordered = objects.flat().sort((one, other) => ageOf(one).localeCompare(ageOf(other)));
    return ordered.map((object) => ({ place: this.#place, object }));
  }

  readonly readSecret: MigrationInput['readSecret'] = async (key) => {
    const [namespace = '', name = ''] = key.split('/').map(encodeURIComponent);
    try {
      const secret = await this.#get<Secret>(`/api/v1/namespaces/${namespace}/secrets/${name}`);
      return { ...secret, apiVersion: 'v1', kind: 'Secret' };
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      if (error.code === 404) return 'missing';
      const message = `Secrets cannot be read (${error.reason}), so their certificates and users are assumed to be valid`;
      if (!this.notChecked.some((each) => each.message === message))
        this.notChecked.push({ place: this.#place, message });
      return 'unknown';
    }
  };

  /** Servers before Kubernetes 1.30 lack the aggregated discovery. A kind can be absent from the preferred version. */
  async #kinds(): Promise<readonly ListedKind[]> {
    type Group = { readonly name: string; readonly versions: readonly { readonly groupVersion: string }[] };
    type Resources = { readonly resources: readonly { name: string; kind: string; namespaced: boolean }[] };
    const { groups } = await this.#get<{ readonly groups: readonly Group[] }>('/apis');
    const kinds = new Map<string, ListedKind>();
    for (const { name: group, versions } of [{ name: '', versions: [{ groupVersion: 'v1' }] }, ...groups]) {
      // `extensions` has the same Ingresses as `networking.k8s.io`.
      if (!migrationGroups.includes(group) || group === 'extensions') continue;
      for (const { groupVersion: apiVersion } of versions) {
        const listed = await this.#unlessRefused(`the kinds of ${apiVersion}`, () =>
          this.#get<Resources>(pathOf(apiVersion)),
        );
        for (const { kind, name: plural, namespaced } of listed?.resources ?? []) {
          // The cluster has the objects of its charts.
          const role = kindRole({ apiVersion, kind })?.role ?? 'chart';
          if (plural.includes('/') || role === 'chart' || kind === 'Secret' || kinds.has(`${group} ${kind}`)) continue;
          kinds.set(`${group} ${kind}`, { apiVersion, kind, plural, namespaced });
        }
      }
    }
    return [...kinds.values()];
  }

  async #list({ apiVersion, kind, namespaced, plural }: ListedKind): Promise<ApiObject[]> {
    const scope =
      namespaced && this.#namespace !== undefined ? `/namespaces/${encodeURIComponent(this.#namespace)}` : '';
    const objects: ApiObject[] = [];
    let next: string | undefined;
    do {
      const page: Page = await this.#get(`${pathOf(apiVersion)}${scope}/${plural}`, {
        limit: pageSize,
        continue: next,
      });
      for (const item of page.items ?? []) objects.push({ ...item, apiVersion, kind });
      next = page.metadata?.continue || undefined;
    } while (next !== undefined);
    return objects;
  }

  async #unlessRefused<T>(subject: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof ApiFailure) || error.code === 401) throw error;
      this.notChecked.push({ place: this.#place, message: `${subject} cannot be listed: ${error.message}` });
      return undefined;
    }
  }

  #get<T>(path: string, query: Readonly<Record<string, number | string | undefined>> = {}): Promise<T> {
    return this.#client.json<T>({ path, query, signal: AbortSignal.timeout(requestTimeoutMs) });
  }
}

function pathOf(apiVersion: string): string {
  return apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
}
