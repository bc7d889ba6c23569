import { ApiError, type ApiObject, badRequest, type ConfigMap, type Kind, resources, type Secret } from '@berth/api';
import type { HealthReport } from '@berth/api/health';
import { acmeObjectNames } from '@berth/api/ingress';
import type { ObjectCache, ObjectName, Registry, WriteContext } from '@berth/registry';
import type { Fence } from '@berth/store';
import { generateKeyPair } from '../pki/x509.ts';
import { directoryAnnotation } from './certificate-secrets.ts';
import { type OrderHistory, parseHistory } from './order-history.ts';

const { configMaps, healthReports, secrets } = resources;
const namespace = 'kube-system';
const tlsType = 'kubernetes.io/tls';
const reportLabels = { 'app.kubernetes.io/managed-by': 'berth-acme' };
/** Longer than any delay between two attempts, each of which writes the report again. */
const reportTtlSeconds = 2 * 86_400;

export interface AcmeObjectsOptions {
  readonly registry: Pick<Registry, 'create' | 'delete' | 'modify' | 'read'>;
  readonly cache: Pick<ObjectCache, 'of' | 'waitFor'>;
  readonly fence: Fence;
  readonly signal: AbortSignal;
}

export interface IssuedCertificate {
  readonly chainPem: string;
  readonly keyPem: string;
  readonly directory: string;
}

export function reportNameOf(secretName: string): string {
  return `certificate-${secretName}`.slice(0, 253).replace(/[.-]+$/, '');
}

/** The stored objects of automatic HTTPS. A write resolves when the cache contains it. */
export class AcmeObjects {
  readonly #options: AcmeObjectsOptions;
  readonly #context: WriteContext;

  constructor(options: AcmeObjectsOptions) {
    this.#options = options;
    const requester = { user: 'system:controller:acme', groups: ['system:servers'] };
    this.#context = { requester, cause: 'controller:acme', fence: options.fence };
  }

  configMap(name: string): ConfigMap | undefined {
    return this.#options.cache.of(configMaps).get(`${namespace}/${name}`);
  }

  /** Reads from the store, because the cache of a new leader may lack the last certificates. */
  async latestSecret(name: ObjectName): Promise<Secret | undefined> {
    const read = await this.#options.registry.read(secrets, name, { kind: 'linearizable' }).catch(ignoring('NotFound'));
    if (read !== undefined) await this.#options.cache.waitFor(read.modRevision, this.#options.signal);
    return read?.object();
  }

  /** Creates the key on first use. */
  async accountKey(): Promise<string> {
    const fresh = { data: { 'tls.key': btoa((await generateKeyPair()).privateKey) } };
    const name = { namespace, name: acmeObjectNames.account };
    const { data } = await this.#write(secrets, name, (stored) =>
      stored.data?.['tls.key'] ? stored : { ...stored, ...fresh },
    );
    return atob(data?.['tls.key'] ?? '');
  }

  /** Stores the content that `challenges` has at the time of the write. */
  async storeChallenges(name: string, challenges: ReadonlyMap<string, string>): Promise<void> {
    await this.#write(configMaps, { namespace, name }, (stored) => ({
      ...stored,
      data: Object.fromEntries(challenges),
    }));
  }

  history(of: string, nowMs: number): OrderHistory {
    return parseHistory(this.configMap(acmeObjectNames.orders)?.data?.[of], nowMs);
  }

  /** Also removes the histories of other namespaces that have become empty. */
  async changeHistory(of: string, nowMs: number, change: (history: OrderHistory) => OrderHistory): Promise<void> {
    await this.#write(configMaps, { namespace, name: acmeObjectNames.orders }, (stored) => {
      const others = Object.entries(stored.data ?? {}).filter(
        ([, text]) => Object.values(parseHistory(text, nowMs)).flat().length > 0,
      );
      const own = JSON.stringify(change(parseHistory(stored.data?.[of], nowMs)));
      return { ...stored, data: { ...Object.fromEntries(others), [of]: own } };
    });
  }

  /** Throws if the Secret has another type: a user who may write Ingresses must not be able to destroy other Secrets. */
  async storeCertificate(name: ObjectName, issued: IssuedCertificate, options = { dryRun: false }): Promise<Secret> {
    const change = ({ data, metadata, type = tlsType, ...stored }: Secret): Secret => {
      if (type !== tlsType)
        throw badRequest(`Secret ${name.name} has the type ${type}, not ${tlsType}; name another Secret`);
      return {
        ...stored,
        type,
        metadata: { ...metadata, annotations: { ...metadata.annotations, [directoryAnnotation]: issued.directory } },
        data: { ...data, 'tls.crt': btoa(issued.chainPem), 'tls.key': btoa(issued.keyPem) },
      };
    };
    return await this.#write(secrets, name, change, options);
  }

  async reportProblem(
    name: ObjectName,
    problem: Omit<HealthReport['spec'], 'ttlSeconds' | 'whenExpired'>,
  ): Promise<void> {
    await this.#write(healthReports, name, (stored) => ({
      ...stored,
      metadata: { ...stored.metadata, labels: reportLabels },
      spec: { ...problem, ttlSeconds: reportTtlSeconds, whenExpired: 'Remove' },
    }));
  }

  /** Deletes all own health reports except these, which are given as `namespace/name`. */
  async keepReports(kept: ReadonlySet<string>): Promise<void> {
    const { cache, registry } = this.#options;
    for (const { metadata } of cache.of(healthReports).list()) {
      const { labels = {}, name, namespace = '' } = metadata;
      const isOwn = Object.entries(reportLabels).every(([key, value]) => labels[key] === value);
      if (isOwn && !kept.has(`${namespace}/${name}`))
        await registry.delete(healthReports, { namespace, name }, {}, this.#context).catch(ignoring('NotFound'));
    }
  }

  /** Changes an object, or creates it from an empty one. */
  async #write<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    change: (stored: T) => T,
    { dryRun } = { dryRun: false },
  ): Promise<T> {
    const { cache, registry, signal } = this.#options;
    const context = { ...this.#context, dryRun };
    const empty = { apiVersion: kind.apiVersion, kind: kind.kind, metadata: name } as T;
    for (;;) {
      signal.throwIfAborted();
      const changed = await registry
        .modify(kind, name, 'object', (stored) => change(stored as T), context)
        .catch(ignoring('NotFound'));
      const written =
        changed?.written ??
        (await registry.create(kind, name.namespace, change(empty), context).catch(ignoring('AlreadyExists')));
      if (written === undefined) continue;
      if (!dryRun) await cache.waitFor(written.modRevision, signal);
      return written.object() as T;
    }
  }
}

function ignoring(reason: string): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof ApiError) || error.reason !== reason) throw error;
  };
}
