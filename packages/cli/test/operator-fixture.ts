import type { ApiObject, Stored } from '@berth/api';
import { findObject } from '@berth/client';
import { eventually, until } from '@berth/testing';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';

type AnyObject = Stored<ApiObject> & { readonly spec?: object; readonly status?: object };

export async function defineDatabases(admin: ApiClient): Promise<void> {
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  // Clients prefer v2, which is not the stored version.
  const versions = ['v1', 'v2'].map((name) => ({
    name,
    served: true,
    storage: name === 'v1',
    subresources: { status: {} },
    schema,
  }));
  const spec = {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Database', plural: 'databases' },
    versions,
  };
  const body = { metadata: { name: 'databases.example.com' }, spec };
  await admin.json({ method: 'POST', path: '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', body });
  await eventually(() => admin.json({ path: '/apis/example.com/v2/databases' }));
}

/** A namespace with the Database `db`, whose primary is `db-2` and which owns the Secret `password`. */
export class OperatorNamespace {
  readonly path: string;
  readonly databases: string;
  readonly database: string;
  readonly secret: string;
  readonly #admin: ApiClient;
  readonly #name: string;

  constructor(admin: ApiClient, name: string) {
    this.#admin = admin;
    this.#name = name;
    this.path = `/api/v1/namespaces/${name}`;
    this.databases = `/apis/example.com/v1/namespaces/${name}/databases`;
    this.database = `${this.databases}/db`;
    this.secret = `${this.path}/secrets/password`;
  }

  /** Resolves with the revision at which everything exists. */
  async create(): Promise<string> {
    await this.post('/api/v1/namespaces', { metadata: { name: this.#name } });
    for (const instances of [1, 2]) await this.apply('db', { instances });
    await this.setPrimary('db-2');
    const metadata = { name: 'password', ownerReferences: await this.owners() };
    return (await this.post(`${this.path}/secrets`, { metadata })).metadata.resourceVersion;
  }

  async owners(name = 'db'): Promise<readonly object[]> {
    const { uid } = (await this.read(`${this.databases}/${name}`)).metadata;
    return [{ apiVersion: 'example.com/v1', kind: 'Database', name, uid, controller: true }];
  }

  apply(name: string, spec: object, metadata: object = {}): Promise<AnyObject> {
    const body = { apiVersion: 'example.com/v1', kind: 'Database', metadata: { name, ...metadata }, spec };
    return this.#admin.json({
      method: 'PATCH',
      path: `${this.databases}/${name}`,
      query: { fieldManager: 'helm' },
      contentType: 'application/apply-patch+yaml',
      body,
    });
  }

  setPrimary(primary: string): Promise<AnyObject> {
    return this.#admin.json({
      method: 'PATCH',
      path: `${this.database}/status`,
      contentType: 'application/merge-patch+json',
      body: { status: { primary } },
    });
  }

  read(path: string): Promise<AnyObject> {
    return this.#admin.json({ path });
  }

  post(path: string, body: object): Promise<AnyObject> {
    return this.#admin.json({ method: 'POST', path, body });
  }

  async remove(path: string, propagationPolicy = 'Background'): Promise<void> {
    await this.#admin.json({ method: 'DELETE', path, body: { propagationPolicy } });
    await this.untilGone(path);
  }

  async untilGone(path: string): Promise<void> {
    await until(async () => (await findObject(this.#admin, path)) === undefined);
  }

  /** A client of an account that gets these verbs in this namespace, but not on `databases/status`. */
  async user(kubeconfig: string, name: string, verbs: readonly string[]): Promise<ApiClient> {
    const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${this.#name}`;
    const accounts = '/api/v1/namespaces/default/serviceaccounts';
    const metadata = { name };
    if ((await findObject(this.#admin, `${accounts}/${name}`)) === undefined) await this.post(accounts, { metadata });
    const resources = ['databases', 'namespaces', 'secrets', 'storedbackups/restore'];
    await this.post(`${rbac}/roles`, { metadata, rules: [{ apiGroups: ['*'], resources, verbs }] });
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name };
    await this.post(`${rbac}/rolebindings`, {
      metadata,
      roleRef,
      subjects: [{ kind: 'ServiceAccount', name, namespace: 'default' }],
    });
    const { token } = (await this.post(`${accounts}/${name}/token`, { spec: {} })).status as { token: string };
    return new ApiClient({ ...loadKubeconfig(kubeconfig), clientCertificate: undefined, clientKey: undefined, token });
  }
}
