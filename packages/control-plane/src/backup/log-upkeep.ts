// The leader creates the repository of each archived log, and keeps it small. An idle log causes no request.
import { resources } from '@berth/api';
import { archiveSection } from '@berth/api/archive';
import { namespacesInProgress } from '@berth/controllers';
import { RetryLoop } from '@berth/world';
import { reportedParts } from '../archive/archive-facts.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { BackupContext } from './backup-context.ts';
import { expireLog } from './log-expiry.ts';
import { findTarget } from './opened-target.ts';
import { requireOwnership } from './target-owners.ts';

/** Each upload leaves a snapshot and an index, which every later call of restic lists. */
const tidyMs = 3_600_000;
/** Nodes report every few seconds, and their reports are read at most this often. */
const surveyMs = 2_000;
const retryMsMax = 60_000;

/** The work for the log of one namespace in one target. */
class LogRepository implements AsyncDisposable {
  readonly #context: BackupContext;
  readonly #loop: RetryLoop;
  readonly #closing = new AbortController();
  #isPrepared = false;
  #storedMs: number | undefined;

  constructor(context: BackupContext, target: string, namespace: string) {
    this.#context = context;
    const options = { ...context.dependencies, subject: `${namespace} in ${target}`, overdueMs: tidyMs, retryMsMax };
    this.#loop = new RetryLoop('logRepository', () => this.#keepUp(target, namespace), options);
    this.#loop.request();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('this server no longer leads'));
    return this.#loop[Symbol.asyncDispose]();
  }

  /** `storedMs` changes with each upload. */
  follow(storedMs: number): void {
    if (storedMs === this.#storedMs || this.#loop.running !== undefined) return;
    this.#storedMs = storedMs;
    this.#loop.requestAfter(tidyMs);
  }

  async #keepUp(name: string, namespace: string): Promise<void> {
    const context = this.#context;
    const { cache } = context.dependencies;
    const target = context.open(findTarget(cache, name), this.#closing.signal);
    const entries = await context.exclusively(target.catalog.access.url, () => requireOwnership(context, target));
    if (this.#isPrepared) {
      const backups = cache.of(resources.backups).list();
      const isBusy = namespacesInProgress(backups.filter(({ spec }) => spec.target === name)).has(namespace);
      return await expireLog(context, target, { namespace, entries, isBusy });
    }
    await context.exclusively(target.volumes(namespace, 'log').access.url, () =>
      target.prepareVolumes(namespace, 'log'),
    );
    this.#isPrepared = true;
  }
}

/** The leader's task. */
export function keepUpLogs(context: BackupContext, reports: NodeReports): AsyncDisposable {
  const { cache } = context.dependencies;
  const repositories = new Map<string, LogRepository>();
  const survey = async (): Promise<void> => {
    const uids = new Set([...reports.all(archiveSection).values()].flatMap(({ report }) => Object.keys(report)));
    const namespaces = cache.of(resources.namespaces).list();
    const uploads = namespaces.flatMap(({ metadata: { name: namespace, uid } }) =>
      (uids.has(uid) ? reportedParts(cache, reports, namespace) : []).flatMap(
        ({ archive }) => archive?.uploads.map((upload) => ({ ...upload, namespace })) ?? [],
      ),
    );
    const wanted = Map.groupBy(uploads, ({ namespace, target }) => {
      const { repositoryId, url } = cache.of(resources.backupTargets).get(target)?.spec ?? {};
      return JSON.stringify([namespace, target, repositoryId, url]);
    });
    for (const [key, own] of wanted) {
      const [{ namespace, target }] = own as [(typeof uploads)[number]];
      const repository = repositories.getOrInsertComputed(key, () => new LogRepository(context, target, namespace));
      repository.follow(Math.max(...own.map(({ storedMs = 0 }) => storedMs)));
    }
    for (const [key, repository] of repositories) {
      if (wanted.has(key)) continue;
      repositories.delete(key);
      await repository[Symbol.asyncDispose]();
    }
  };
  const parts = new AsyncDisposableStack();
  parts.defer(async () => void (await Promise.all(repositories.values().map((each) => each[Symbol.asyncDispose]()))));
  const loop = parts.use(new RetryLoop('logRepository', survey, context.dependencies));
  parts.use(reports.onChange(archiveSection, () => loop.requestAfter(surveyMs)));
  loop.request();
  return parts;
}
