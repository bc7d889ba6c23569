// The credentials with which a node sends PostgreSQL's log to a target.
import { ApiError, resources } from '@berth/api';
import { logTaskId } from '@berth/api/archive';
import type { LogAccess } from '@berth/restic';
import { messageOf } from '@berth/world';
import { archivedParts, logTargets } from '../archive/archived-parts.ts';
import type { BackupContext } from './backup-context.ts';
import { findTarget, type OpenedTarget } from './opened-target.ts';
import { lockoutText, mayWrite, ownWriter } from './target-owners.ts';

/** A slow target can take longer to list its owners than a node waits, so the answer is kept for the node's next attempt. */
const ownershipKeptMs = 60_000;
const listingMsMax = 600_000;

export class LogAccesses {
  readonly #context: BackupContext;
  readonly #checks = new Map<string, Promise<boolean>>();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Undefined for the ID of another task. Rejects with `Conflict` unless the node has data of the namespace for the target. */
  async of(nodeName: string, id: string): Promise<LogAccess | undefined> {
    const { cache, catchUp } = this.#context.dependencies;
    const [, namespace = '', name = ''] = id.split(':');
    if (id !== logTaskId(namespace, name)) return undefined;
    await catchUp();
    const { uid: namespaceUid } = cache.of(resources.namespaces).get(namespace)?.metadata ?? {};
    const hasData = archivedParts(cache, namespace).some((part) => part.nodeName === nodeName && part.hasBackup);
    if (!namespaceUid || !hasData || !logTargets(cache, namespace).some((each) => each.name === name))
      throw new ApiError(
        'Conflict',
        `node ${nodeName} has no log of the namespace ${namespace} for the target ${name}`,
      );
    try {
      const target = this.#context.open(findTarget(cache, name), AbortSignal.timeout(listingMsMax));
      if (!(await this.#isOwner(target))) throw new Error(lockoutText(name));
      const repositories = { log: target.nodeAccess(namespace, 'log'), volumes: target.nodeAccess(namespace) };
      return { namespaceUid, epoch: (await ownWriter(this.#context)).epoch, repositories };
    } catch (error) {
      throw new ApiError('Conflict', messageOf(error));
    }
  }

  #isOwner(target: OpenedTarget): Promise<boolean> {
    const { timers } = this.#context.dependencies.world;
    return this.#checks.getOrInsertComputed(target.access.url, (url) => {
      const check = target.list().then((listing) => mayWrite(this.#context, listing));
      const forget = (): void => void this.#checks.delete(url);
      void check.then((isOwner) => (isOwner ? timers.after(ownershipKeptMs, forget) : forget()), forget);
      return check;
    });
  }
}
